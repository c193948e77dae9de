package run

import "sync/atomic"

// SharedFilter has the keys of several runs that one process has flushed in a row. Those are most
// of the runs that a lookup asks, so it rules them out with one access to memory. It is never
// stored, and may have more keys than its runs. It is safe for concurrent use.
type SharedFilter struct {
	bits filter       // its words are accessed atomically
	room atomic.Int64 // for how many more keys it is made
}

// FilterToShare returns the SharedFilter for a run of so many keys that is about to precede s. That
// is the one of the newest run if it has room, or else a new one for so many runs of that size.
func (s Set) FilterToShare(keys, runs int) *SharedFilter {
	if len(s) > 0 && s[0].Shared != nil && s[0].Shared.room.Load() >= int64(keys)/2 {
		return s[0].Shared
	}
	f := &SharedFilter{bits: *emptyFilter(keys * runs)}
	f.room.Store(int64(keys * runs))
	return f
}

// add must precede the publication of the keys. A nil filter ignores them.
func (f *SharedFilter) add(hashes []uint64) {
	if f == nil {
		return
	}
	f.room.Add(-int64(len(hashes)))
	for _, h := range hashes {
		block := f.bits.block(h)
		for range probes {
			h = nextProbe(h)
			atomic.OrUint64(&block[probedWord(h)], 1<<probedBit(h))
		}
	}
}

// has reports whether a key with the hash may have been added. A nil filter lets everything through.
func (f *SharedFilter) has(h uint64) bool { return f == nil || f.bits.has(h) }
