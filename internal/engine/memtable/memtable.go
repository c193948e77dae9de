// Package memtable holds the newest items of one segment of the log in memory: what is durable
// there and not yet in the file.
package memtable

import (
	"bytes"
	"hash/maphash"
	"slices"
	"sync"
)

// Entry is the newest item of a key, or its removal.
type Entry struct {
	Version uint64
	Value   []byte // nil: removed
	// NewKey says that the item is no successor of the one that the file may still have.
	NewKey bool
	// InFile says that the item went to the file directly. The entry stays, since the
	// segment still has older ones of the key.
	InFile bool
}

// Table is safe for concurrent use. It takes about the size of its segment in memory, half as
// much again for many small items.
//
// An item has no object on the heap but its value, in which the garbage collector has nothing to
// follow. With objects for keys and entries too, it took a tenth of the time of a busy store.
type Table struct {
	mu     sync.RWMutex
	seed   maphash.Seed
	byHash map[uint64]int32 // number of the last slot whose key has the hash; they are counted from 1
	slots
	order []int32 // indexes of slots by key, without the latest. It is replaced, never changed
}

// slots are what there is of entries, in the order in which their keys came. A copy goes on to find the keys that
// it has.
type slots struct {
	list []slot
	keys arena
}

// slot is an entry in the index.
type slot struct {
	Entry
	key      place
	sameHash int32 // number of another slot, or 0
}

// New returns an empty table.
func New() *Table { return NewFor(0) }

// NewFor returns an empty table whose index has room for so many keys.
func NewFor(keys int) *Table {
	return &Table{seed: maphash.MakeSeed(), byHash: make(map[uint64]int32, keys), slots: slots{list: make([]slot, 0, keys)}}
}

// Len returns the number of keys.
func (t *Table) Len() int {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return len(t.list)
}

// Get returns the entry of a key. Its value must not be changed.
func (t *Table) Get(key []byte) (Entry, bool) {
	hash := maphash.Bytes(t.seed, key)
	t.mu.RLock()
	defer t.mu.RUnlock()
	if s := t.find(hash, key); s != nil {
		return s.Entry, true
	}
	return Entry{}, false
}

func (t *Table) find(hash uint64, key []byte) *slot {
	for n := t.byHash[hash]; n != 0; {
		s := &t.list[n-1]
		if bytes.Equal(t.keys.at(s.key), key) {
			return s
		}
		n = s.sameHash
	}
	return nil
}

// Put keeps an entry if it is newer than the one the key has. It copies the key, but the value must
// not be changed any more.
func (t *Table) Put(key []byte, e Entry) {
	hash := maphash.Bytes(t.seed, key)
	t.mu.Lock()
	defer t.mu.Unlock()
	s := t.find(hash, key)
	switch {
	case s == nil:
		t.list = append(t.list, slot{key: t.keys.add(key), sameHash: t.byHash[hash]})
		t.byHash[hash] = int32(len(t.list))
		s = &t.list[len(t.list)-1]
	case s.Version >= e.Version:
		return
	}
	e.Value, e.NewKey = slices.Clip(e.Value), e.NewKey || s.NewKey
	s.Entry = e
}

// Item is an entry with its key.
type Item struct {
	Key []byte
	Entry
}

// Page returns entries with the prefix whose key is greater than after, in order, until it
// has found limit that are not removals. Then end is the key that it has come to, else nil.
// Keys and values must not be changed.
func (t *Table) Page(prefix, after []byte, limit int) (page []Item, end []byte) {
	order := t.sorted()
	t.mu.RLock()
	defer t.mu.RUnlock()
	from := prefix
	if bytes.Compare(after, prefix) > 0 {
		from = after
	}
	i, found := slices.BinarySearchFunc(order, from, func(i int32, key []byte) int { return bytes.Compare(t.key(i), key) })
	if found && bytes.Equal(t.key(order[i]), after) {
		i++
	}
	if len(prefix) == 0 && i < len(order) {
		page = make([]Item, 0, min(limit, len(order)-i))
	}
	for n := 0; i < len(order) && bytes.HasPrefix(t.key(order[i]), prefix); i++ {
		it := Item{t.key(order[i]), t.list[order[i]].Entry}
		page = append(page, it)
		if it.Value != nil || it.InFile {
			n++
		}
		if n == limit {
			return page, it.Key
		}
	}
	return page, nil
}

func (s *slots) key(i int32) []byte { return s.keys.at(s.list[i].key) }

// sorted returns the indexes of all slots by key. It sorts those that were added since it was last called, while
// others read and write.
func (t *Table) sorted() []int32 {
	t.mu.RLock()
	order, now := t.order, t.slots
	t.mu.RUnlock()
	if len(order) == len(now.list) {
		return order
	}
	compare := func(a, b int32) int { return bytes.Compare(now.key(a), now.key(b)) }
	added := make([]int32, 0, len(now.list)-len(order))
	for i := len(order); i < len(now.list); i++ {
		added = append(added, int32(i))
	}
	slices.SortFunc(added, compare)
	order = insert(order, added, compare)
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(order) > len(t.order) {
		t.order = order
	}
	return order
}

// insert merges two sorted lists without common elements. It compares only a few of the old ones with each new one.
func insert(old, added []int32, compare func(a, b int32) int) []int32 {
	merged := make([]int32, 0, len(old)+len(added))
	for _, next := range added {
		before, _ := slices.BinarySearchFunc(old, next, compare)
		merged, old = append(append(merged, old[:before]...), next), old[before:]
	}
	return append(merged, old...)
}

// Merge merges two pages, of which newer has the last word.
func Merge(older, newer []Item) []Item {
	return merge(older, newer, func(a, b Item) int { return bytes.Compare(a.Key, b.Key) })
}

// merge merges two sorted lists. Of two that are equal it takes that of b.
func merge[T any](a, b []T, compare func(a, b T) int) []T {
	merged := make([]T, 0, len(a)+len(b))
	for len(a) > 0 && len(b) > 0 {
		switch c := compare(a[0], b[0]); {
		case c < 0:
			merged, a = append(merged, a[0]), a[1:]
		case c > 0:
			merged, b = append(merged, b[0]), b[1:]
		default:
			a = a[1:]
		}
	}
	return append(append(merged, a...), b...)
}
