package view

import (
	"fmt"
	"hash/maphash"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/memtable"
	"github.com/idembolt/idem/internal/engine/wal"
)

// TestPagesOfBothSegments reads random segments page by page, as a scan does while one of them is being flushed: no key may be passed
// over that only the longer one has, and the newer one has the last word.
func TestPagesOfBothSegments(t *testing.T) {
	t.Parallel()
	for seed := range uint64(50) {
		random := rand.New(rand.NewPCG(seed, 4))
		l, want := &View{Active: NewSegment(), Frozen: NewSegment()}, map[string]uint64{}
		version := uint64(0)
		for _, s := range []*Segment{l.Frozen, l.Active} {
			for range random.IntN(4 * scanPage) {
				version++
				key := fmt.Sprintf("k%04d", random.IntN(8*scanPage))
				s.Put([]byte(key), memtable.Entry{Version: version, Value: []byte{1}})
				want[key] = version
			}
		}
		got, last := map[string]uint64{}, ""
		for more := true; more; {
			items, end := l.page([]byte("k"), []byte(last))
			for _, it := range items {
				require.Greater(t, string(it.Key), last, "seed %d", seed)
				last = string(it.Key)
				got[last] = it.Version
			}
			if more = end != nil; more {
				require.Equal(t, string(end), last)
			}
		}
		require.Equal(t, want, got, "seed %d", seed)
	}
}

// TestWhoHasTheCounts: the counts of a new item are where it is, those of its successors may be in the file.
func TestWhoHasTheCounts(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		entry memtable.Entry
		all   bool
	}{
		{memtable.Entry{Version: 1, Value: []byte{1}, NewKey: true}, true},
		{memtable.Entry{Version: 1, Value: []byte{1}}, false},
		{memtable.Entry{Version: 1, InFile: true, NewKey: true}, false},
	} {
		l := &View{Active: NewSegment(), Frozen: NewSegment()}
		l.Frozen.Put([]byte("k"), tt.entry)
		l.Active.Put([]byte("k"), memtable.Entry{Version: 2, Value: []byte{1}})
		require.Equal(t, tt.all, l.haveAllCounts([]byte("k")), "%+v", tt.entry)
	}
}

// TestTreeKeys: the filter never denies a key that was added, and denies nearly all others once it knows what there was before.
func TestTreeKeys(t *testing.T) {
	t.Parallel()
	k := &format.TreeKeys{Seed: maphash.MakeSeed()}
	require.True(t, k.MayHave([]byte("any")), "it has not learned yet")
	k.Learned.Store(true)
	require.False(t, k.MayHave([]byte("any")))
	for i := range 10_000 {
		k.Add(fmt.Appendf(nil, "k%d", 2*i))
	}
	let := 0
	for i := range 20_000 {
		if k.MayHave(fmt.Appendf(nil, "k%d", i)) {
			let += i % 2
		} else {
			require.Equal(t, 1, i%2, "it was added")
		}
	}
	require.Less(t, let, 100)
}

func TestFollowedValuesOutliveTheReadBuffer(t *testing.T) {
	t.Parallel()
	s, buffer := NewSegment(), []byte("keyvalue")
	_, _, err := s.Follow(wal.Batch{
		State:   format.EncodeBatchState(0, format.State{Version: 1}, format.Census{}, format.Counts{}),
		Entries: []wal.Entry{{Key: buffer[:3], Version: 1, Value: buffer[3:]}},
	}, nil)
	require.NoError(t, err)
	clear(buffer)
	e, _ := s.Get([]byte("key"))
	require.Equal(t, "value", string(e.Value))
}
