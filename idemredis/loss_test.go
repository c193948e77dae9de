package idemredis_test

import (
	"context"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemredis"
)

// record is a finished one of the key charge/id.
func record(store *idemredis.Store, id string) idem.Record {
	now := idem.StoreNow(store)
	return idem.Record{
		Key: idem.Key{Scope: "charge", ID: id}, State: idem.Completed, Attempt: 1,
		CreatedAt: now, StartedAt: now, UpdatedAt: now, ExpiresAt: now.Add(time.Hour),
	}
}

// TestWipedServerIsNoticed: a key that was used must not look new to a process that has seen it used.
func TestWipedServerIsNoticed(t *testing.T) {
	t.Parallel()
	for name, wipe := range map[string]func(t *testing.T, s *server){
		"flushed": func(t *testing.T, s *server) {
			_, err := s.command("FLUSHALL")
			require.NoError(t, err)
		},
		"restarted without its data": func(t *testing.T, s *server) {
			s.Kill()
			s.start()
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			server := startServer(t, "--appendonly", "no")
			client := server.client()
			var log strings.Builder
			strict := open(t, client, idemredis.Config{AcceptCrashLoss: true})
			lenient := open(t, client, idemredis.Config{AcceptLoss: true, Logger: slog.New(slog.NewTextHandler(&log, nil))})
			rec, err := strict.Create(t.Context(), record(strict, "a"))
			require.NoError(t, err)
			wipe(t, server)

			_, err = strict.Create(t.Context(), record(strict, "a"))
			require.ErrorIs(t, err, idemredis.ErrLost)
			_, err = strict.Swap(t.Context(), rec.Version, rec)
			require.ErrorIs(t, err, idemredis.ErrLost)
			require.ErrorIs(t, strict.Delete(t.Context(), rec.Key, rec.Version), idemredis.ErrLost)

			again, err := lenient.Create(t.Context(), record(lenient, "a"))
			require.NoError(t, err)
			require.Greater(t, again.Version, rec.Version)
			require.Contains(t, log.String(), "keys that were used may run again")
			_, err = strict.Create(t.Context(), record(strict, "b"))
			require.ErrorIs(t, err, idemredis.ErrLost, "until it is opened again")
			_, err = open(t, client, idemredis.Config{AcceptCrashLoss: true}).Create(t.Context(), record(strict, "b"))
			require.NoError(t, err)
		})
	}
}

func TestReturnToAnOlderCopyIsNotNoticed(t *testing.T) {
	t.Parallel()
	server := startServer(t, "--appendonly", "no", "--save", "")
	client := server.client()
	running := open(t, client, idemredis.Config{AcceptCrashLoss: true})
	server.must("SAVE")
	for _, id := range []string{"a", "b"} {
		_, err := running.Create(t.Context(), record(running, id))
		require.NoError(t, err)
	}
	server.Kill()
	server.start()

	_, err := running.Create(t.Context(), record(running, "a"))
	require.NoError(t, err)
	later := open(t, client, idemredis.Config{AcceptCrashLoss: true})
	_, err = later.Create(t.Context(), record(later, "b"))
	require.NoError(t, err)
}

// TestLostPartitionIsNoticed: a Cluster can lose one node's data.
func TestLostPartitionIsNoticed(t *testing.T) {
	t.Parallel()
	client := startCluster(t, 3, 0).client(t)
	open(t, client, idemredis.Config{})
	require.NoError(t, client.Do(t.Context(), client.B().Del().Key("{idem:07}state").Build()).Error())
	for range 2 {
		_, err := idemredis.Open(t.Context(), client, idemredis.Config{})
		require.ErrorIs(t, err, idemredis.ErrLost)
		require.ErrorContains(t, err, "1 of 64 partitions")
	}
	open(t, client, idemredis.Config{AcceptLoss: true})
	open(t, client, idemredis.Config{})
}

// TestFullServer: new keys are refused, nothing is evicted, and attempts that were let in record their ends.
func TestFullServer(t *testing.T) {
	t.Parallel()
	server := startServer(t)
	store := open(t, server.client(), idemredis.Config{})
	guard, err := idem.New(store)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, guard.Close()) })
	do := func(id string, fn func() string) (idem.Result[string], error) {
		return idem.Do(t.Context(), guard, idem.Key{Scope: "charge", ID: id}, nil, func(context.Context, *idem.Attempt) (string, error) { return fn(), nil })
	}
	_, err = do("during", func() string {
		_, err := server.command("CONFIG", "SET", "maxmemory", "1mb")
		require.NoError(t, err)
		_, err = do("new", func() string { t.Error("a full server has let a key in"); return "" })
		require.ErrorIs(t, err, idem.ErrFull)
		return "done"
	})
	require.NoError(t, err)
	res, err := do("during", func() string { return "again" })
	require.NoError(t, err)
	require.Equal(t, "done", res.Value)
	require.NoError(t, store.Delete(t.Context(), res.Record.Key, res.Record.Version))
	_, err = do("new", func() string { return "" })
	require.ErrorIs(t, err, idem.ErrFull)
	_, err = server.command("CONFIG", "SET", "maxmemory", "0")
	require.NoError(t, err)
	_, err = do("new", func() string { return "" })
	require.NoError(t, err)
}
