package idemredis_test

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemredis"
	"github.com/idembolt/idem/internal/testkit/setclock"
)

// TestChangesShareScripts: callers who wait at the same time are served together, and what happens to one of them is nobody else's
// business.
func TestChangesShareScripts(t *testing.T) {
	t.Parallel()
	server := startServer(t)
	store := open(t, server.client(), idemredis.Config{})
	rec, err := store.Create(t.Context(), record(store, "held"))
	require.NoError(t, err)
	_, err = server.command("RPUSH", "{idem:00}r:charge/foreign", "something else")
	require.NoError(t, err)
	_, err = server.command("CONFIG", "RESETSTAT")
	require.NoError(t, err)

	require.NoError(t, server.Signal(syscall.SIGSTOP))
	const callers = 100
	errs := make([]error, callers)
	var running, brief sync.WaitGroup
	for i := range callers {
		running.Go(func() { _, errs[i] = store.Create(t.Context(), record(store, fmt.Sprint(i))) })
	}
	var foreign, held, swapped, madeUp error
	running.Go(func() { madeUp = store.Delete(t.Context(), record(store, "never").Key, math.MaxUint64) })
	running.Go(func() { _, foreign = store.Create(t.Context(), record(store, "foreign")) })
	running.Go(func() { _, held = store.Create(t.Context(), record(store, "held")) })
	running.Go(func() { _, swapped = store.Swap(t.Context(), rec.Version, rec) })
	brief.Go(func() { // the server goes on when the deadlines of the next ones have surely passed: they are estimates of its time
		ctx, cancel := context.WithTimeout(t.Context(), 400*time.Millisecond)
		defer cancel()
		_, _ = store.Create(ctx, record(store, "less brief"))
	})
	for range 10 { // they give up, and by then the others wait
		brief.Go(func() {
			ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
			defer cancel()
			if _, err := store.Create(ctx, record(store, "brief")); !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("Create = %v, want the end of its context", err)
			}
		})
	}
	brief.Wait()
	require.NoError(t, server.Signal(syscall.SIGCONT))
	running.Wait()

	for _, err := range errs {
		require.NoError(t, err)
	}
	require.ErrorContains(t, foreign, "WRONGTYPE")
	require.ErrorIs(t, held, idem.ErrConflict)
	require.NoError(t, swapped)
	require.ErrorIs(t, madeUp, idem.ErrNotFound)
	after, err := store.Create(t.Context(), record(store, "after"))
	require.NoError(t, err)
	require.Less(t, after.Version, uint64(math.MaxInt64), "versions go on above one that somebody has made up")
	_, err = store.Get(t.Context(), record(store, "brief").Key)
	require.ErrorIs(t, err, idem.ErrNotFound, "it was claimed for a caller that had given up")
	stats, err := server.command("INFO", "commandstats")
	require.NoError(t, err)
	_, scripts, _ := strings.Cut(stats, "cmdstat_evalsha:calls=")
	scripts, _, _ = strings.Cut(scripts, ",")
	require.Len(t, scripts, 1, "scripts for %d callers", callers)
}

// TestNamesAreDropped: the server keeps no names of records that have expired, and those of all others, also of one that came to
// live longer.
func TestNamesAreDropped(t *testing.T) {
	t.Parallel()
	server := newServer(t)
	clock := setclock.New(t, server.Dir)
	server.Env = clock.Env()
	server.start()
	store := open(t, server.client(), idemredis.Config{SessionTimeout: -1})
	create := func(id string, life time.Duration) idem.Record {
		t.Helper()
		rec := record(store, id)
		rec.ExpiresAt = store.Now().Add(life)
		rec, err := store.Create(t.Context(), rec)
		require.NoError(t, err)
		return rec
	}
	create("brief", time.Minute)
	extended := create("extended", time.Minute)
	extended.ExpiresAt = store.Now().Add(24 * time.Hour)
	_, err := store.Swap(t.Context(), extended.Version, extended)
	require.NoError(t, err)

	clock.Set(12 * time.Hour)
	require.Eventually(t, func() bool { // the first answer tells the store what time it is now
		create(fmt.Sprint(store.Now().UnixNano()), time.Second)
		return store.Now().After(extended.CreatedAt.Add(11 * time.Hour))
	}, time.Minute, time.Millisecond)
	create("last", 7*24*time.Hour)
	var found []string
	for rec, err := range store.Scan(t.Context(), idem.Query{Prefix: "charge/"}) {
		require.NoError(t, err)
		if rec.Key.ID > "a" {
			found = append(found, rec.Key.ID)
		}
	}
	require.Equal(t, []string{"extended", "last"}, found)
	lists, err := server.command("KEYS", "*names:*")
	require.NoError(t, err)
	for list := range strings.Lines(lists) {
		names, err := server.command("ZRANGE", strings.TrimSpace(list), "0", "-1")
		require.NoError(t, err)
		require.NotContains(t, names, "charge/brief")
	}
}
