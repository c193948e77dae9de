package engine

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/batch"
	"github.com/idembolt/idem/internal/engine/item"
	"github.com/idembolt/idem/internal/engine/wal"
	"github.com/idembolt/idem/internal/testkit/torture"
)

// boundedCommit is the load of a transaction, the leaves of its first and last change, and its other pages.
const boundedCommit = 11 << 20

// loadGroups is enough at either size for one commit of all groups to exceed boundedCommit.
func loadGroups() int { return torture.Size(48, 24) }

// loaded is a store of half a MiB per group of keys. Each group has a leaf of two large items, "a"
// and "b", and then one of two small items, "c" and "d".
// The item "c" expires first, and its removal merges the two leaves.
type loaded struct {
	*DB
	t       *testing.T
	path    string
	commits []int64 // the bytes that each has allocated
	after   func()  // is called after each commit
}

func loadOp(group int, name string, size int, retention time.Duration) Op {
	return Op{Key: fmt.Appendf(nil, "%03d%s", group, name), Value: testValue(size, 7), Expires: time.Now().Add(retention), If: Absent()}
}

func newLoaded(t *testing.T) *loaded {
	l := &loaded{t: t, path: filepath.Join(t.TempDir(), "idem.db"), after: func() {}}
	l.open(Config{Visitor: true})
	var ops []Op
	for g := range loadGroups() {
		ops = append(ops, loadOp(g, "a", 256<<10, time.Hour), loadOp(g, "b", 256<<10, time.Hour), loadOp(g, "c", 50, time.Minute), loadOp(g, "d", 50, time.Hour))
	}
	l.transact(ops)
	require.NoError(t, l.Close())
	return l
}

func (l *loaded) open(c Config) {
	var raw *bolt.DB
	allocated := func() int64 {
		stats := raw.Stats()
		return stats.TxStats.GetPageAlloc()
	}
	l.commits, c.SegmentBytes = nil, 1<<20
	c.Hooks.Tap = func(db *bolt.DB, _ *wal.Config) { raw, db.NoSync = db, true }
	c.Hooks.Commit = func(next func() error) error {
		if c.Visitor {
			synctest.Wait() // until every caller has queued
		}
		before := allocated()
		err := next()
		if err == nil {
			l.commits = append(l.commits, allocated()-before)
			l.after()
		}
		return err
	}
	var err error
	l.DB, err = Open(l.t.Context(), l.path, c)
	require.NoError(l.t, err)
}

// transact makes the changes as one operation, like an application's transaction.
func (l *loaded) transact(ops []Op) {
	require.NoError(l.t, l.writeDirect(l.t.Context(), 0, func(b *batch.Batch) error {
		for _, op := range ops {
			if _, _, err := op.plan(b); err != nil {
				return err
			}
		}
		return nil
	}))
}

// get returns the version and the size of the item "c" of a group, or zeroes.
func (l *loaded) get(group int) (version uint64, size int) {
	require.NoError(l.t, l.Get(l.t.Context(), fmt.Appendf(nil, "%03dc", group), func(value, _ []byte) error {
		version, size = item.Version(value), len(value)
		return nil
	}))
	return version, size
}

// changes replace the item "c" of every group with one of the given size, or remove it if that is 0.
func (l *loaded) changes(size int) (ops []Op) {
	for g := range loadGroups() {
		op := loadOp(g, "c", max(size, 50), time.Hour)
		version, _ := l.get(g)
		op.If = At(version)
		if size == 0 {
			op.Value = nil
		}
		ops = append(ops, op)
	}
	return ops
}

func (l *loaded) concurrently(ops []Op) {
	var callers sync.WaitGroup
	for _, op := range ops {
		callers.Go(func() {
			_, _, err := l.Apply(l.t.Context(), op)
			assert.NoError(l.t, err)
		})
	}
	callers.Wait()
}

func (l *loaded) inBatches(placement batchKind, ops []Op) {
	b := placement.begin(l.DB, len(ops))
	for _, op := range ops {
		_, _, err := b.Apply(l.t.Context(), op)
		require.NoError(l.t, err)
	}
	err := b.Commit()
	if !errors.Is(err, ErrNotTogether) {
		require.NoError(l.t, err)
		return
	}
	l.inBatches(placement, ops[:len(ops)/2])
	l.inBatches(placement, ops[len(ops)/2:])
}

// killed returns the store as a kill would leave it now.
func (l *loaded) killed() *loaded {
	dir := l.t.TempDir()
	require.NoError(l.t, os.CopyFS(dir, os.DirFS(filepath.Dir(l.path))))
	return &loaded{t: l.t, path: filepath.Join(dir, "idem.db"), after: func() {}}
}

// requireChanged opens the store, and finds the result of changes.
func (l *loaded) requireChanged(size int) {
	l.open(Config{Visitor: true})
	for g := range loadGroups() {
		_, found := l.get(g)
		require.InDelta(l.t, size, found, item.HeadBytes, g)
	}
	require.NoError(l.t, l.Close())
}

func TestTransactionsKeepToTheirLoad(t *testing.T) {
	t.Parallel()
	const inRun = 4000 // items of this size are too much for the tree
	visitor, service := Config{Visitor: true}, Config{Hooks: Hooks{LogAfter: -1}}
	recovery := func(l *loaded, ops []Op) {
		l.concurrently(ops)
		next := l.killed()
		var parts []*loaded
		next.after = func() { parts = append(parts, next.killed()) }
		next.open(visitor)
		require.NoError(l.t, next.Close())
		l.commits = next.commits
		for _, part := range parts {
			part.requireChanged(len(ops[0].Value))
		}
	}
	for name, tt := range map[string]struct {
		config Config
		size   int
		work   func(*loaded, []Op)
	}{
		"expiry": {visitor, 0, func(l *loaded, _ []Op) {
			time.Sleep(2 * time.Minute)
			removed, err := l.Expire(l.t.Context(), 256)
			require.NoError(l.t, err)
			require.Equal(l.t, loadGroups(), removed)
		}},
		"Close into the tree":    {service, 0, (*loaded).concurrently},
		"Close into a run":       {service, inRun, (*loaded).concurrently},
		"recovery into the tree": {service, 0, recovery},
		"recovery into a run":    {service, inRun, recovery},
		"concurrent writes":      {visitor, 0, (*loaded).concurrently},
		"batch in the tree":      {visitor, 0, func(l *loaded, ops []Op) { l.inBatches(intoTree, ops) }},
		"batch as a run":         {visitor, inRun, func(l *loaded, ops []Op) { l.inBatches(asRun, ops) }},
		"compaction": {visitor, 50, func(l *loaded, _ []Op) {
			require.NoError(l.t, l.Shrink(l.t.Context(), func(int64, int64) {}))
		}},
	} {
		t.Run(name, func(t *testing.T) {
			if name == "compaction" && runtime.GOOS == "windows" {
				t.Skip("Windows does not support compaction")
			}
			synctest.Test(t, func(t *testing.T) {
				l := newLoaded(t)
				l.open(tt.config)
				tt.work(l, l.changes(tt.size))
				require.NoError(t, l.Close())
				require.LessOrEqual(t, slices.Max(l.commits), int64(boundedCommit), l.commits)
				l.requireChanged(tt.size)
			})
		})
	}
}

func TestAnOperationIsNeverDivided(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l := newLoaded(t)
		l.open(Config{Visitor: true})
		l.transact(l.changes(0))
		require.NoError(t, l.Close())
		require.Len(t, l.commits, 1)
		require.Greater(t, l.commits[0], int64(boundedCommit))
	})
}
