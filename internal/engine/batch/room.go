package batch

import (
	"bytes"
	"hash/maphash"
	"slices"

	"github.com/idembolt/idem/internal/engine/wal"
)

// largestSlab is the most keys for which a growing room allocates at once.
const largestSlab = 1024

var seed = maphash.MakeSeed()

// Room is the memory in which a batch keeps its keys. It passes from one batch to the next, so that
// staging a key allocates nothing. The zero value grows as needed.
type Room struct {
	byHash map[uint64]*Staged // the latest with the hash; a key of type string would be a copy
	slab   []Staged           // holds the latest of all
	order  []*Staged          // those that are changed

	keyList   [][]byte
	entryList []wal.Entry
}

// NewRoom returns room for so many keys.
func NewRoom(keys int) Room {
	return Room{byHash: make(map[uint64]*Staged, keys), slab: make([]Staged, 0, keys), order: make([]*Staged, 0, keys)}
}

// Release empties the room of a batch that is over, and returns it for another. Neither the batch
// nor a Staged of it may be used afterwards.
func (r *Room) Release() Room {
	clear(r.byHash)
	free := Room{r.byHash, emptied(r.slab), emptied(r.order), emptied(r.keyList), emptied(r.entryList)}
	*r = Room{}
	return free
}

func emptied[T any](list []T) []T {
	clear(list)
	return list[:0]
}

// find returns what was last added under a key, or nil.
func (r *Room) find(key []byte) *Staged {
	st := r.byHash[maphash.Bytes(seed, key)]
	for st != nil && !bytes.Equal(st.key, key) {
		st = st.sameHash
	}
	return st
}

func (r *Room) add(st Staged) *Staged {
	if r.byHash == nil {
		r.byHash = make(map[uint64]*Staged)
	}
	if len(r.slab) == cap(r.slab) { // append would move those that are in use
		r.slab = make([]Staged, 0, min(2*cap(r.slab)+1, largestSlab))
	}
	hash := maphash.Bytes(seed, st.key)
	st.sameHash = r.byHash[hash]
	r.slab = append(r.slab, st)
	added := &r.slab[len(r.slab)-1]
	r.byHash[hash] = added
	return added
}

// keys returns the keys that are changed.
func (r *Room) keys() [][]byte {
	r.keyList = slices.Grow(r.keyList[:0], len(r.order))
	for _, st := range r.order {
		r.keyList = append(r.keyList, st.key)
	}
	return r.keyList
}

// entries returns the changes as the journal takes them.
func (r *Room) entries() []wal.Entry {
	r.entryList = slices.Grow(r.entryList[:0], len(r.order))
	for _, st := range r.order {
		r.entryList = append(r.entryList, wal.Entry{Key: st.key, Version: st.Version, Value: st.Value, Mark: st.newKey})
	}
	return r.entryList
}
