package engine

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/checked"
	"github.com/idembolt/idem/internal/engine/run"
	"github.com/idembolt/idem/internal/engine/storage"
	"github.com/idembolt/idem/internal/engine/wal"
)

// beginFlush opens a store and has it begin to flush so many items that they make several tables.
func beginFlush(t *testing.T, path string) (*DB, *flusher) {
	t.Helper()
	db, err := Open(t.Context(), path, Config{SegmentBytes: 8 << 20, Hooks: Hooks{
		LogAfter: -1,
		Tap: func(db *bolt.DB, c *wal.Config) {
			db.NoSync, c.Sync = true, func(*os.File) error { return nil } // for speed
		},
	}})
	require.NoError(t, err)
	for i := range 4000 {
		_, _, err := db.Apply(t.Context(), Op{Key: fmt.Appendf(nil, "k%05d", i), Value: testValue(900, 7), Expires: time.Now().Add(time.Hour), If: Absent()})
		require.NoError(t, err)
	}
	f := db.newFlush(db.levels.Load().active, db.log.Generation())
	db.setLevels(func(l *levels) { l.frozen, l.active = l.active, newSegment() })
	db.log.Switch()
	items, _ := f.segment.Page(nil, nil, 4000)
	return db, &flusher{db: db, flush: f, items: items}
}

// TestUsedDuringFlush looks at how much is in use after each step of a flush. What is in the log and already in the file too must not
// count twice, or new keys would be refused long before the limit.
func TestUsedDuringFlush(t *testing.T) {
	t.Parallel()
	db, w := beginFlush(t, filepath.Join(t.TempDir(), "idem.db"))
	used := db.used()
	for !w.finished {
		require.NoError(t, w.step())
		require.InDelta(t, used, db.used(), 1<<20)
	}
	require.Greater(t, len(w.run.Tables), 2)
	require.NoError(t, db.Close())
}

// TestFlushCutShort has a service be killed between two tables of a run. The next one makes the run anew, and drops what is left of
// the first attempt.
func TestFlushCutShort(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "idem.db")
	db, w := beginFlush(t, path)
	require.NoError(t, w.step())
	require.False(t, w.finished)
	db.poison(storage.ErrClosed) // as if it was killed
	_ = db.Close()

	db, err := Open(t.Context(), path, Config{SegmentBytes: 8 << 20})
	require.NoError(t, err)
	require.NoError(t, db.file.View(func(tx *bolt.Tx) error {
		require.Empty(t, run.Unfinished(checked.Root(tx), db.levels.Load().runs))
		return nil
	}))
	require.NoError(t, get(t, db, "k00000"))
	require.NoError(t, get(t, db, "k03999"))
	require.NoError(t, db.Close())
}
