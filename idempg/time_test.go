package idempg_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idempg"
	"github.com/idembolt/idem/internal/testkit/needs"
	"github.com/idembolt/idem/internal/testkit/setclock"
)

// TestClientClocksDoNotMatter: one process is in the year 2000, as every synctest bubble is, and the other in the present.
func TestClientClocksDoNotMatter(t *testing.T) {
	direct := sharedPool(t)
	schema := newSchema(t, direct)
	store := open(t, direct, idempg.Config{Schema: schema})
	held := finished(store, "held")
	held.State, held.LeaseUntil, held.Owner = idem.Processing, store.Now().Add(time.Minute), store.Owner()
	_, err := store.Create(t.Context(), held)
	require.NoError(t, err)
	present := time.Now()
	synctest.Test(t, func(t *testing.T) {
		require.Greater(t, present.Sub(time.Now()), 20*365*24*time.Hour)
		pool, err := shared.server.connect("")
		require.NoError(t, err)
		old, err := idempg.Open(t.Context(), pool, idempg.Config{Schema: schema})
		require.NoError(t, err)
		require.WithinDuration(t, present, old.Now(), time.Minute)
		found, err := old.Get(t.Context(), held.Key)
		require.NoError(t, err)
		require.True(t, idem.Running(old, found))
		_, err = old.Create(t.Context(), finished(old, "old"))
		require.NoError(t, err)
		require.NoError(t, old.Close())
		pool.Close()
	})
	found, err := store.Get(t.Context(), idem.Key{Scope: "limits", ID: "old"})
	require.NoError(t, err, "it has an hour to live")
	require.WithinDuration(t, store.Now().Add(time.Hour), found.ExpiresAt, time.Minute)
}

// TestServerClockSetBack: nothing expires early, versions and the time of a store never go back, and what runs in one process
// runs for all, whether they have known the server before or not.
func TestServerClockSetBack(t *testing.T) {
	needs.Time(t)
	s := ownServer(t)
	clock := setclock.New(t, s.Dir)
	s.Env = clock.Env()
	s.restart(t)
	pool, err := s.connect("pool_max_conns=16")
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	schema := newSchema(t, pool)
	before := open(t, pool, idempg.Config{Schema: schema})
	kept, err := before.Create(t.Context(), finished(before, "kept"))
	require.NoError(t, err)
	settled(t, pool, schema)
	last := before.Now()

	clock.Set(-time.Hour)
	after := open(t, pool, idempg.Config{Schema: schema})
	require.WithinDuration(t, last.Add(-time.Hour), after.Now(), time.Minute, "the clock was not set back: the test shows nothing")
	swapped, err := before.Swap(t.Context(), kept.Version, kept)
	require.NoError(t, err)
	require.Greater(t, swapped.Version, kept.Version)
	require.False(t, before.Now().Before(last))
	for name, stores := range map[string][2]*idempg.Store{"before": {before, after}, "after": {after, before}} {
		key := idem.Key{Scope: "running", ID: name}
		_, err := idem.Do(t.Context(), guardOn(t, stores[0]), key, nil, func(context.Context, *idem.Attempt) (string, error) {
			_, err := idem.Do(t.Context(), guardOn(t, stores[1]), key, nil, func(context.Context, *idem.Attempt) (string, error) { return "", nil })
			require.ErrorIs(t, err, idem.ErrInProgress, "an attempt that began %s the clock was set", name)
			return "done", nil
		})
		require.NoError(t, err)
		_, err = stores[1].Get(t.Context(), kept.Key)
		require.NoError(t, err)
	}
	owner := after.Owner()
	require.NoError(t, after.Close())
	require.Eventually(t, func() bool { return !before.Alive(owner) }, time.Minute, time.Millisecond, "that a process has died is still known")
}
