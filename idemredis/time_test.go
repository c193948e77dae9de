package idemredis_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemredis"
	"github.com/idembolt/idem/internal/testkit/setclock"
)

// TestClientClocksDoNotMatter: one process is in the year 2000, as every synctest bubble is, and the other in the present.
func TestClientClocksDoNotMatter(t *testing.T) {
	t.Parallel()
	server := startServer(t)
	now := open(t, server.client(), idemredis.Config{})
	held := record(now, "held")
	held.State, held.LeaseUntil = idem.Processing, now.Now().Add(time.Minute)
	_, err := now.Create(t.Context(), held)
	require.NoError(t, err)
	present := time.Now()
	synctest.Test(t, func(t *testing.T) {
		require.Greater(t, present.Sub(time.Now()), 20*365*24*time.Hour)
		client := server.client()
		old, err := idemredis.Open(t.Context(), client, idemredis.Config{SessionTimeout: -1})
		require.NoError(t, err)
		require.WithinDuration(t, present, old.Now(), time.Minute)
		found, err := old.Get(t.Context(), held.Key)
		require.NoError(t, err)
		require.True(t, idem.Running(old, found))
		_, err = old.Create(t.Context(), record(old, "old"))
		require.NoError(t, err)
		require.NoError(t, old.Close())
		client.Close()
	})
	found, err := now.Get(t.Context(), idem.Key{Scope: "charge", ID: "old"})
	require.NoError(t, err, "it has an hour to live")
	require.WithinDuration(t, now.Now().Add(time.Hour), found.ExpiresAt, time.Minute)
}

// TestServerClockSetBack: nothing expires early, versions and the time of a store never go back, and a running attempt
// stays one for everybody.
func TestServerClockSetBack(t *testing.T) {
	t.Parallel()
	server := newServer(t)
	clock := setclock.New(t, server.Dir)
	server.Env = clock.Env()
	server.start()
	store := open(t, server.client(), idemredis.Config{})
	guard, err := idem.New(store)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, guard.Close()) })

	brief := record(store, "brief")
	brief.ExpiresAt = store.Now().Add(50 * time.Millisecond)
	before, err := store.Create(t.Context(), brief)
	require.NoError(t, err)
	require.Eventually(t, func() bool { _, err := store.Get(t.Context(), brief.Key); return err != nil }, time.Minute, time.Millisecond)
	kept, err := store.Create(t.Context(), record(store, "kept"))
	require.NoError(t, err)

	res, err := idem.Do(t.Context(), guard, idem.Key{Scope: "charge", ID: "running"}, nil, func(context.Context, *idem.Attempt) (string, error) {
		last := store.Now()
		clock.Set(-time.Hour)
		after, err := store.Create(t.Context(), record(store, "brief"))
		require.NoError(t, err)
		require.Greater(t, after.Version, before.Version, "the server forgot the record, not its version")
		require.False(t, store.Now().Before(last))
		fresh := open(t, server.client(), idemredis.Config{})
		require.WithinDuration(t, last.Add(-time.Hour), fresh.Now(), time.Minute, "the clock was not set back: the test shows nothing")
		for _, s := range []*idemredis.Store{store, fresh} {
			found, err := s.Get(t.Context(), idem.Key{Scope: "charge", ID: "running"})
			require.NoError(t, err)
			require.True(t, idem.Running(s, found))
			_, err = s.Get(t.Context(), kept.Key)
			require.NoError(t, err)
		}
		return "done", nil
	})
	require.NoError(t, err)
	require.Equal(t, "done", res.Value)
	swapped, err := store.Swap(t.Context(), kept.Version, kept)
	require.NoError(t, err)
	require.Greater(t, swapped.Version, kept.Version)
}
