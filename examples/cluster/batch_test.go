package main

import (
	"context"
	"errors"
	"path/filepath"
	"slices"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/batch"
	"github.com/idembolt/idem/internal/convention/worklist"
	"github.com/idembolt/idem/internal/testkit/needs"
	"github.com/idembolt/idem/migrate"
	"github.com/idembolt/idem/tiered"
)

// TestBatchOnEveryStore has enough items for the index of a scope, and for renewals in bulk.
func TestBatchOnEveryStore(t *testing.T) {
	needs.Time(t)
	s := startStores(t)
	for name, open := range map[string]func(*testing.T) idem.Store{
		"file": s.file, "postgresql": s.postgres, "redis": s.redis,
		"memory": func(*testing.T) idem.Store { return idem.NewMemoryStore(idem.MemoryConfig{}) },
		"shared file": func(t *testing.T) idem.Store {
			g, err := idem.OpenShared(filepath.Join(t.TempDir(), "idem.db"))
			require.NoError(t, err)
			t.Cleanup(func() { require.NoError(t, g.Close()) })
			return g.Store()
		},
		"tiered": func(t *testing.T) idem.Store {
			store, err := tiered.New(s.redis(t), s.postgres(t), tiered.Config{})
			require.NoError(t, err)
			return store
		},
		"moving": func(t *testing.T) idem.Store {
			store, err := migrate.Move(t.Context(), s.file(t), s.postgres(t))
			require.NoError(t, err)
			return store
		},
	} {
		t.Run(name, func(t *testing.T) { checkBatch(t, open(t)) })
	}
}

func checkBatch(t *testing.T, store idem.Store) {
	g, err := idem.New(store)
	require.NoError(t, err)
	defer func() { require.NoError(t, g.Close()) }()
	items, effects, errBusy := make([]int, 1200), make([]atomic.Int64, 1200), errors.New("busy")
	for i := range items {
		items[i] = i
	}
	run := func(failing int, opts ...batch.Option) (string, error) {
		summary, err := batch.Run(t.Context(), g, "s", slices.Values(items), strconv.Itoa, func(_ context.Context, i int) (int64, error) {
			if i == failing {
				return 0, errBusy
			}
			return effects[i].Add(1), nil
		}, append(opts, batch.Workers(32))...)
		return summary.String(), err
	}

	counts, err := run(7, batch.Limit(1100), batch.With(idem.WithRetention(time.Hour)))
	require.ErrorIs(t, err, errBusy)
	require.Equal(t, "1,100 items: 1,099 completed, 1 failed", counts)
	require.Equal(t, worklist.List{Items: new(int64(1200)), NotStarted: new(int64(100)), AtLimit: true}, idem.Internal.ReadList(t.Context(), store, "s").List)
	read := map[batch.Status]int64{}
	for it, err := range batch.Items[int64](t.Context(), g, "s") {
		require.NoError(t, err)
		if result, err := it.Result(); err == nil {
			read[it.Status] += result
		} else {
			require.EqualError(t, err, "busy")
			require.NoError(t, g.Forget(t.Context(), it.Key))
			read[it.Status]++
		}
	}
	require.Equal(t, map[batch.Status]int64{batch.Completed: 1099, batch.Failed: 1}, read)

	counts, err = run(-1)
	require.NoError(t, err)
	require.Equal(t, "1,200 items: 101 completed, 1,099 skipped", counts)
	for i := range items {
		rec, err := store.Get(t.Context(), idem.Key{Scope: "s", ID: strconv.Itoa(i)})
		require.NoError(t, err)
		require.Greater(t, time.Until(rec.ExpiresAt), 400*24*time.Hour, i)
		require.EqualValues(t, 1, effects[i].Load(), i)
	}
}
