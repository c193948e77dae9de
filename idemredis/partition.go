package idemredis

import (
	"fmt"
	"hash/crc32"
	"math/bits"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/redis/rueidis"

	"github.com/idembolt/idem/internal/core/watch"
	"github.com/idembolt/idem/internal/stores/remote"
)

// clusterPartitions is how many parts a store begins with on a Cluster, so that its nodes share the work. Everything of one
// part is in one slot, which is all that a script may touch. Elsewhere a store is one part, so that any calls can share a script.
const clusterPartitions = 64

// partition is one part of a store: the names of its keys, and who writes to it or listens.
type partition struct {
	records string // what the key of a record begins with; its text form follows
	names   string // what a list of names begins with: a sorted set of the text forms of records; see listFor
	state   string // see changeScript
	changes string // channel that tells them

	lists    atomic.Pointer[string] // see knownLists
	queue    queue
	listener listener
}

// knownLists returns the lists of names, separated by spaces, that the partition had when this process last saw its state.
func (p *partition) knownLists() string { return *p.lists.Load() }

// learnLists remembers and returns the lists in a state.
func (p *partition) learnLists(state string) string {
	const epochDigits = 16
	lists := state[min(len(state), epochDigits+versionDigits):]
	p.lists.Store(&lists)
	return lists
}

// newPartitions returns the parts of a store that was begun with so many.
func (s *Store) newPartitions(count int) []partition {
	parts := make([]partition, count)
	for n := range parts {
		tag := fmt.Sprintf("{%s:%02d}", s.config.Prefix, n) // what a Cluster chooses the slot by
		p := &parts[n]
		p.records, p.names, p.state, p.changes = tag+"r:", tag+"names:", tag+"state", tag+"changes"
		p.learnLists("")
		p.listener.watchers.Store(new(watch.Keys[string]))
		p.listener.results = remote.NewCache[string](s.config.CacheBytes/int64(count), s.config.MaxAge, s.Now)
	}
	return parts
}

// partitionCount is how many parts a new store gets.
func partitionCount(client rueidis.Client) int {
	if client.Mode() == rueidis.ClientModeCluster {
		return clusterPartitions
	}
	return 1
}

// partition returns the part that the text form of a key belongs to.
func (s *Store) partition(text string) *partition {
	if len(s.parts) == 1 {
		return &s.parts[0]
	}
	return &s.parts[crc32.ChecksumIEEE([]byte(text))%uint32(len(s.parts))]
}

// listFor returns the list that has the name of a record until the given millisecond. A list is dropped as a whole when the time
// that it is called by has come, which costs nothing for each name. That is later than the end of the record by up to
// a quarter of its life, or two minutes, so that few lists are enough. It always has 13 digits, up to the year 2286.
func listFor(now time.Time, until int64) string {
	step := int64(1) << max(16, bits.Len64(uint64(max(0, until-now.UnixMilli())/8)))
	return strconv.FormatInt(min(max((until/step+1)*step, 1e12), 1e13-1), 10)
}
