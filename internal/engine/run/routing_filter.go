package run

import (
	"math/bits"
	"math/rand/v2"
	"runtime"
	"sync/atomic"
)

// An entry of a RoutingFilter is a nonzero fingerprint, followed by a group.
const (
	entryBits      = 16
	groupBits      = 6
	entriesPerWord = 64 / entryBits
	groups         = 1 << groupBits
	fingerprints   = 1 << (entryBits - groupBits)

	// leastRouted is the smallest capacity, so that a small store does not replace its filter after every flush.
	leastRouted = 16 << 10
)

// RoutingFilter tells with one access to memory which runs may have a key. It divides its keys into
// 64 groups, in the order in which their tables were added, and each run knows the groups of its
// keys. A merge therefore changes no entry: its output has the groups of its inputs.
//
// It is a hash table with linear probing, which lets up to one absent key in 80 through. Nothing is
// ever removed, so its owner replaces it when it is full. One goroutine may add while others ask.
type RoutingFilter struct {
	words           []atomic.Uint64 // the entries of each are filled from its lowest bits; see newWords
	seed            uint64          // keeps chosen keys from making one long chain
	capacity, added int
}

// NewRoutingFilter returns a filter for the keys of s, and a quarter more.
func NewRoutingFilter(s Set) *RoutingFilter {
	f := &RoutingFilter{seed: rand.Uint64(), capacity: capacityFor(s)}
	entries := f.capacity + f.capacity/4 // chains grow quickly in a fuller table
	f.words = newWords(f, entries/entriesPerWord)
	return f
}

func capacityFor(s Set) int {
	items := int(s.Items())
	return max(leastRouted, items+items/4)
}

// HasRoom reports whether the keys of a table fit.
func (f *RoutingFilter) HasRoom(t *Table) bool { return f.added+t.Items <= f.capacity }

// IsOversized reports whether a new filter for s would take less than half the memory.
func (f *RoutingFilter) IsOversized(s Set) bool { return f.capacity > 2*capacityFor(s) }

// Add adds the keys of a table for which the filter has room. A run benefits once it has only such
// tables, and is published anew: see Set.RoutedBy.
func (f *RoutingFilter) Add(t *Table, hashes Hashes) {
	group := uint64(f.added) * groups / uint64(f.capacity)
	for _, h := range hashes {
		f.add(h, group)
	}
	f.added += len(hashes)
	t.route.Store(&route{f, 1 << group})
}

// Skip marks a table whose keys are unknown. Lookups in its run keep using the tables' own filters.
func (f *RoutingFilter) Skip(t *Table) { t.route.Store(&route{filter: f}) }

func (f *RoutingFilter) add(h uint32, group uint64) {
	i, fingerprint := f.place(h)
	entry := fingerprint<<groupBits | group
	for ; ; i = f.next(i) {
		word := f.words[i].Load()
		for shift := 0; shift < 64; shift += entryBits {
			switch uint16(word >> shift) {
			case uint16(entry):
				return
			case 0:
				f.words[i].Store(word | entry<<shift)
				return
			}
		}
	}
}

// groupsOf returns a bit for each group that may have a key with the hash.
func (f *RoutingFilter) groupsOf(h uint32) (found uint64) {
	defer runtime.KeepAlive(f) // for its words
	for i, fingerprint := f.place(h); ; i = f.next(i) {
		word := f.words[i].Load()
		for rest := word; rest != 0; rest >>= entryBits {
			if rest>>groupBits%fingerprints == fingerprint {
				found |= 1 << (rest % groups)
			}
		}
		if word>>(64-entryBits) == 0 {
			return found
		}
	}
}

// place returns the word at which the chain of a hash begins, and its fingerprint.
func (f *RoutingFilter) place(h uint32) (word, fingerprint uint64) {
	mixed := mix(mix(uint64(h) ^ f.seed))
	word, _ = bits.Mul64(mixed, uint64(len(f.words)))
	return word, max(1, mixed%fingerprints)
}

func (f *RoutingFilter) next(word uint64) uint64 {
	if word++; word == uint64(len(f.words)) {
		return 0
	}
	return word
}
