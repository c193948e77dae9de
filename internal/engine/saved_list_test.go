package engine

import (
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/checked"
	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/item"
	"github.com/idembolt/idem/internal/engine/memtable"
	"github.com/idembolt/idem/internal/engine/merge"
	"github.com/idembolt/idem/internal/engine/run"
	"github.com/idembolt/idem/internal/engine/view"
	"github.com/idembolt/idem/internal/engine/wal"
	"github.com/idembolt/idem/internal/engine/writer"
)

// openLoadingLists is Open for a store that loads the saved list of runs after every commit. A
// step of a flush or a merge does not check that, and the next step could hide its mistake.
func openLoadingLists(t *testing.T, path string, config Config) (*DB, error) {
	var raw *bolt.DB
	given := config.Hooks
	if given.Commit == nil {
		given.Commit = func(commit func() error) error { return commit() }
	}
	config.Hooks.Tap = func(db *bolt.DB, log *wal.Config) {
		raw = db
		given.Tap(db, log)
	}
	config.Hooks.Commit = func(commit func() error) error {
		if err := given.Commit(commit); err != nil {
			return err
		}
		assert.NoError(t, raw.View(func(tx *bolt.Tx) error {
			_, err := run.Load(checked.Root(tx))
			return err
		}), "the saved list of runs")
		return nil
	}
	return Open(t.Context(), path, config)
}

// openWithTables returns a store with one run of so many tiny tables.
func openWithTables(t *testing.T, tables int) *DB {
	db, err := Open(t.Context(), filepath.Join(t.TempDir(), "idem.db"), Config{Visitor: true, Hooks: Hooks{Tap: withoutSyncs}})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, db.Close()) })
	old := new(run.Run)
	require.NoError(t, db.w.Update(writer.Bulk, func(tx *format.Tx) error {
		old.ID, err = run.NewID(tx.Raw)
		require.NoError(t, err)
		out := run.Appender{Tx: tx.Raw, Run: old}
		for i := range tables {
			e := stampedEntry(fmt.Sprintf("old/%05d", i))
			require.NoError(t, out.Put(e.Key, e.Value, false))
			require.NoError(t, out.Close())
		}
		return run.Set{old}.Save(tx.Raw)
	}, func() { db.w.Change(func(l *view.View) { l.Runs = run.Set{old} }) }))
	return db
}

func stampedEntry(key string) wal.Entry {
	e := wal.Entry{Key: []byte(key), Value: testValue(30, 7), Version: 1}
	item.Stamp(e.Key, e.Value, e.Version, time.Now().Add(time.Hour).UnixMicro())
	return e
}

// Reading a descriptor allocates. The test is not parallel, because the count is the process's.
func TestStepsCostTheSameAmongTenTimesTheTables(t *testing.T) {
	allocations := func(tables int) (flushing, merging float64) {
		db := openWithTables(t, tables)
		flushing = testing.AllocsPerRun(5, func() {
			e := stampedEntry("new")
			items := []memtable.Item{{Key: e.Key, Entry: memtable.Entry{Version: e.Version, Value: e.Value}}}
			_, err := db.merger.WriteRun(items, nil, format.State{})
			require.NoError(t, err)
		})
		merging = testing.AllocsPerRun(4, func() {
			_, err := db.merger.Step(merge.NewJob(db.w.Current().Runs[:2]))
			require.NoError(t, err)
		})
		require.Len(t, db.w.Current().Runs, 2)
		return flushing, merging
	}
	smallFlush, smallMerge := allocations(100)
	largeFlush, largeMerge := allocations(1000)
	assert.Less(t, largeFlush, 1.5*smallFlush)
	assert.Less(t, largeMerge, 1.5*smallMerge)
}
