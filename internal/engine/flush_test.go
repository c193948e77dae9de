package engine

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/checked"
	"github.com/idembolt/idem/internal/engine/run"
	"github.com/idembolt/idem/internal/engine/storage"
	"github.com/idembolt/idem/internal/engine/view"
	"github.com/idembolt/idem/internal/engine/wal"
)

// flushInSteps opens a store and flushes so many items that they make several tables. It calls before ahead of each transaction.
func flushInSteps(t *testing.T, path string, before func(*DB)) (db *DB, flushed error) {
	t.Helper()
	flushing := false
	db, err := Open(t.Context(), path, Config{SegmentBytes: 8 << 20, Hooks: Hooks{
		LogAfter: -1,
		Commit: func(commit func() error) error {
			if flushing {
				before(db)
			}
			return commit()
		},
		Tap: func(db *bolt.DB, c *wal.Config) {
			db.NoSync, c.Sync = true, func(*os.File) error { return nil } // for speed
		},
	}})
	require.NoError(t, err)
	for i := range 4000 {
		_, _, err := db.Apply(t.Context(), Op{Key: fmt.Appendf(nil, "k%05d", i), Value: testValue(900, 7), Expires: time.Now().Add(time.Hour), If: Absent()})
		require.NoError(t, err)
	}
	f := db.pipeline.freeze(db.pipeline.log.Generation(), view.NewSegment())
	db.pipeline.log.Switch()
	defer close(f.done)
	flushing = true
	defer func() { flushing = false }()
	return db, db.merger.Flush(&f.Flush)
}

// TestUsedDuringFlush looks at how much is in use after each step of a flush. What is in the log and already in the file too must not
// count twice, or new keys would be refused long before the limit.
func TestUsedDuringFlush(t *testing.T) {
	t.Parallel()
	var used []int64
	db, err := flushInSteps(t, filepath.Join(t.TempDir(), "idem.db"), func(db *DB) { used = append(used, db.w.Used(db.w.Totals())) })
	require.NoError(t, err)
	require.Greater(t, len(used), 2)
	for _, later := range append(used, db.w.Used(db.w.Totals())) {
		require.InDelta(t, used[0], later, 1<<20)
	}
	require.NoError(t, db.Close())
}

// TestFlushCutShort has a service be killed between two tables of a run. The next one makes the run anew, and drops what is left of
// the first attempt.
func TestFlushCutShort(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "idem.db")
	db, err := flushInSteps(t, path, func(db *DB) { _ = db.w.Health.Poison(storage.ErrClosed) }) // as if it was killed
	require.ErrorIs(t, err, storage.ErrClosed)
	require.Empty(t, db.w.Current().Runs)
	_ = db.Close()

	db, err = Open(t.Context(), path, Config{SegmentBytes: 8 << 20})
	require.NoError(t, err)
	require.NoError(t, db.w.File.View(func(tx *bolt.Tx) error {
		require.Empty(t, run.Unfinished(checked.Root(tx), db.w.Current().Runs))
		return nil
	}))
	require.NoError(t, get(t, db, "k00000"))
	require.NoError(t, get(t, db, "k03999"))
	require.NoError(t, db.Close())
}

// Three keys expire in a segment that waits for its flush, and one of them is written again to the next segment.
func TestFlushDoesNotCountAReplacedKeyAsExpired(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const expired, replaced = 3, 1
		db := openWithRun(t, 0)
		addExpiring(t, db, patientItems, expired, time.Hour)
		time.Sleep(2 * time.Hour)
		f := db.pipeline.freeze(db.pipeline.log.Generation(), view.NewSegment())
		defer close(f.done)
		f.Background = true // makes a run, which omits expired items
		db.pipeline.log.Switch()
		addExpiring(t, db, patientItems, replaced, time.Hour)

		require.NoError(t, db.merger.Flush(&f.Flush))
		require.Equal(t, expired-replaced, expireAll(t.Context(), t, db))
		require.NoError(t, get(t, db, string(budgetKey(patientItems))))
	})
}
