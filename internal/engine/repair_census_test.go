package engine

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/recovery"
	"github.com/idembolt/idem/internal/engine/storage"
	"github.com/idembolt/idem/internal/engine/writer"
)

// One commit writes the tree, the index and the census, so one bad block can take every trace of a record's expiry.
func TestLossOutlastsUnknownExpiry(t *testing.T) {
	t.Parallel()
	for _, salvage := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			s := newHurtStore(t, inTree, time.Hour)
			for i := range os.Getpagesize() / 100 { // gives the census a separate page
				s.rewrite(fmt.Sprintf("k%05d", i), time.Duration(10+i)*time.Minute)
			}
			s.rewrite("k00150", 72*time.Hour)
			s.corrupt(zeroLeaf, format.BucketTree, format.BucketCensus)
			s.corrupt(func(at spot) { clear(at.root) }, format.BucketExpiry)
			if salvage {
				require.NoError(t, s.Close())
				_, err := recovery.Salvage(t.Context(), s.w.Path, s.w.Path+".new")
				require.NoError(t, err)
				s.open(s.w.Path + ".new")
			}
			require.NoError(t, s.w.Repair(t.Context()))
			s.requireSound()
			time.Sleep(71 * time.Hour)
			require.ErrorIs(t, s.put("k00150", Absent(), time.Hour), storage.ErrCorrupt)
			s.accept(s.Reader().Loss())
			require.NoError(t, s.put("k00150", Absent(), time.Hour))
		})
	}
}

func TestSalvageDistrustsCorruptCensus(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newHurtStore(t, inTree, time.Hour)
		s.rewrite("k00150", 72*time.Hour)
		s.corrupt(func(at spot) { clear(at.root) }, format.BucketExpiry)
		s.corrupt(zeroLeaf, format.BucketTree)
		require.NoError(t, s.Close())
		in := func(d time.Duration) []byte {
			return append(binary.BigEndian.AppendUint64(nil, uint64(format.BucketOf(time.Now().Add(d).UnixMicro(), time.Now()))), format.SealedMark)
		}
		content, err := os.ReadFile(s.w.Path)
		require.NoError(t, err)
		require.True(t, bytes.Contains(content, in(72*time.Hour)))
		require.NoError(t, os.WriteFile(s.w.Path, bytes.ReplaceAll(content, in(72*time.Hour), in(2*time.Hour)), 0o600))
		_, err = recovery.Salvage(t.Context(), s.w.Path, s.w.Path+".new")
		require.NoError(t, err)
		s.open(s.w.Path + ".new")
		require.Len(t, s.Reader().Lost(), 1)
		require.Greater(t, time.Until(s.Reader().Lost()[0].Until), 72*time.Hour)
	})
}

// Packs keep the buckets of items that are gone, which must not prolong a loss.
func TestLossEndsWithTheSumOfThePacks(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newHurtStore(t, inTree, time.Hour)
		for _, change := range []struct {
			first   time.Duration
			minutes int
			items   int64
		}{{72 * time.Hour, 200, 1}, {1000 * time.Hour, format.LeastPacked, 1}, {1000 * time.Hour, format.LeastPacked, -1}} {
			c := format.Census{}
			for i := range change.minutes {
				c[time.Now().Add(change.first+time.Duration(i)*time.Minute).UnixMicro()] = format.Tally{Items: change.items}
			}
			require.NoError(t, s.w.Update(writer.Ordinary, func(tx *format.Tx) error { return c.Apply(tx.Raw, s.w.Clock) }, nil))
		}
		s.corrupt(func(at spot) { clear(at.root) }, format.BucketExpiry)
		s.corrupt(zeroLeaf, format.BucketTree)
		require.NoError(t, s.w.Repair(t.Context()))
		require.Len(t, s.Reader().Lost(), 1)
		require.WithinDuration(t, time.Now().Add(72*time.Hour+199*time.Minute), s.Reader().Lost()[0].Until, time.Minute)
	})
}
