package engine

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/batch"
	"github.com/idembolt/idem/internal/engine/wal"
)

const (
	budgetItems   = 16 << 10
	budgetChanges = 1024
)

func budgetKey(id int) []byte { return fmt.Appendf(nil, "%05d", id) }

// budgetFile writes a tree of which the items with the given ids have expired, and makes its file as large as size.
func budgetFile(t *testing.T, expired []int, size int64) (path string) {
	t.Helper()
	path = filepath.Join(t.TempDir(), "idem.db")
	db, err := Open(t.Context(), path, Config{Visitor: true, SegmentBytes: 1 << 20, Hooks: Hooks{Tap: withoutSyncs}})
	require.NoError(t, err)
	require.NoError(t, db.writeDirect(t.Context(), 0, func(b *batch.Batch) error {
		for id := range budgetItems {
			op := Op{Key: budgetKey(id), Value: testValue(200, 7), Expires: time.Now().Add(time.Hour), If: Absent()}
			if slices.Contains(expired, id) {
				op.Expires = time.Now().Add(-time.Hour)
			}
			if _, _, err := op.plan(b); err != nil {
				return err
			}
		}
		return nil
	}))
	require.NoError(t, db.Close())
	require.NoError(t, os.Truncate(path, size))
	return path
}

// replaceExpired writes the items again, all at the same time.
func replaceExpired(t *testing.T, db *DB, ids []int) {
	var callers sync.WaitGroup
	for _, id := range ids {
		callers.Go(func() {
			_, _, err := db.Apply(t.Context(), Op{Key: budgetKey(id), Value: testValue(200, 8), Expires: time.Now().Add(time.Hour), If: Absent()})
			assert.NoError(t, err)
		})
	}
	callers.Wait()
	require.EqualValues(t, budgetItems, db.w.Stored().Items)
}

func removeExpired(t *testing.T, db *DB, ids []int) {
	removed, err := db.Expire(t.Context(), len(ids))
	require.NoError(t, err)
	require.Equal(t, len(ids), removed)
	require.EqualValues(t, budgetItems-len(ids), db.w.Stored().Items)
}

// Only a visitor that changes scattered items of a large file pays for the budget with more commits.
func TestTransactionsKeepToThePageBudget(t *testing.T) {
	t.Parallel()
	const small, large = 16 << 20, 80 << 20
	scattered := rand.New(rand.NewPCG(1, 2)).Perm(budgetItems)[:budgetChanges]
	adjacent := rand.New(rand.NewPCG(1, 2)).Perm(budgetChanges)
	for name, tt := range map[string]struct {
		ids     []int
		size    int64
		visitor bool
		commits int // at most
		pages   int64
	}{
		"scattered":  {scattered, large, true, 17, 240},
		"adjacent":   {adjacent, large, true, 8, 240},
		"small file": {scattered, small, true, 3, budgetItems},
		"service":    {scattered, large, false, 3, budgetItems},
	} {
		for work, change := range map[string]func(*testing.T, *DB, []int){"writes": replaceExpired, "expiry": removeExpired} {
			t.Run(name+"/"+work, func(t *testing.T) {
				t.Parallel()
				synctest.Test(t, func(t *testing.T) {
					var raw *bolt.DB
					var pages []int64
					rewritten := func() int64 {
						stats := raw.Stats()
						return stats.TxStats.GetNodeCount()
					}
					hooks := inTree.hooks()
					hooks.Tap = func(db *bolt.DB, _ *wal.Config) { raw, db.NoSync = db, true }
					hooks.Commit = func(next func() error) error {
						synctest.Wait() // until every caller has queued
						before := rewritten()
						defer func() { pages = append(pages, rewritten()-before) }()
						return next()
					}
					db, err := Open(t.Context(), budgetFile(t, tt.ids, tt.size), Config{Visitor: tt.visitor, SegmentBytes: 8 << 20, Hooks: hooks})
					require.NoError(t, err)
					defer func() { require.NoError(t, db.Close()) }()
					change(t, db, tt.ids)
					require.LessOrEqual(t, len(pages), tt.commits, pages)
					require.LessOrEqual(t, slices.Max(pages), tt.pages, pages)
				})
			})
		}
	}
}
