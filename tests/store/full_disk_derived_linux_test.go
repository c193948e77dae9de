package store_test

import (
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/testkit/needs"
	"github.com/idembolt/idem/tests/internal/hook"
)

// fillSpread fills the disk with records that each expire in a minute of their own.
func (d *smallDisk) fillSpread() {
	for d.add(1, 24*time.Hour+time.Duration(d.next)*time.Minute) == 1 {
		require.Less(d.t, d.next, 1<<20)
	}
}

// requireRouted requires that the recorded keys replay through the routing filter, and that the store is sound and counts its records.
func (d *smallDisk) requireRouted() {
	hook.WaitForRouting(d.t, d.held)
	d.requireReplays()
	requireCounted(d.t, d.held, len(contents(d.t, d.held)))
}

// purgeOldest deletes the first n recorded keys.
func (d *smallDisk) purgeOldest(from idem.Store, n int) {
	for _, i := range d.done[:n] {
		rec, err := from.Get(d.t.Context(), scatteredKey(i))
		require.NoError(d.t, err)
		require.NoError(d.t, from.Delete(d.t.Context(), rec.Key, rec.Version), "key %d", i)
		d.settle()
	}
	d.done = d.done[n:]
}

func TestFullDiskWithHashesAndPacks(t *testing.T) {
	if !isFaultChild(t) {
		needs.Time(t)
		t.Parallel()
		runDiskFull(t)
		return
	}
	onSmallDisk(t, "a service purges old tables", 4, 2000, func(t *testing.T, d *smallDisk) {
		d.hold()
		d.fillSpread()
		d.requireRouted()
		runs := hook.Runs(d.held)
		d.close()
		removeHashes(t, d.path, runs)
		d.occupy()
		d.hold()
		d.fillSpread()
		d.requireRouted()
		require.Positive(t, tablesWithoutHashes(t, d.held), "hashes must leave the reserve")

		n := len(d.done)
		d.purgeOldest(d.held, n/2)
		d.compact()
		d.requireRouted()
		d.fillSpread()
		require.Greater(t, len(d.done), n/2+n/8)
		d.requireRouted()

		d.close()
		require.NoError(t, os.Remove(d.path+".other"))
		d.hold()
		d.requireRouted()
	})
	onSmallDisk(t, "a command's purge folds the census", 3, 300, func(t *testing.T, d *smallDisk) {
		d.hold()
		d.fillSpread()
		d.close()
		d.occupy()
		s := openFault(t, d.path, idem.Internal.Visitor(idem.BoltConfig{Grace: -1}))
		for added := uint64(1); added > 0; _, added = packCounts(t, s) {
			batch, to := beginBatch(s)
			d.purgeOldest(to, 2*format.LeastPacked)
			require.NoError(t, batch.Commit())
		}
		require.NoError(t, s.Close())
		d.hold()
		d.requireRouted()
		d.compact()
		d.requireRouted()
	})
}
