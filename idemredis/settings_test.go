package idemredis_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemredis"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// TestOpenRefusesEviction: every policy but noeviction drops records when the memory is full, those for keys with a
// time to live too, since all records have one.
func TestOpenRefusesEviction(t *testing.T) {
	t.Parallel()
	server := startServer(t)
	client := server.client()
	for _, policy := range []string{"allkeys-lru", "allkeys-random", "volatile-lru", "volatile-ttl"} {
		_, err := server.command("CONFIG", "SET", "maxmemory-policy", policy)
		require.NoError(t, err)
		_, err = idemredis.Open(t.Context(), client, idemredis.Config{})
		require.ErrorIs(t, err, idemredis.ErrUnsafe)
		require.ErrorContains(t, err, "maxmemory-policy "+policy)
		require.ErrorContains(t, err, "set it to noeviction")
		_, err = idemredis.Open(t.Context(), client, idemredis.Config{AcceptCrashLoss: true})
		require.ErrorIs(t, err, idemredis.ErrUnsafe)
		open(t, client, idemredis.Config{AcceptLoss: true})
	}
	_, err := server.command("CONFIG", "SET", "maxmemory-policy", "noeviction")
	require.NoError(t, err)
	open(t, client, idemredis.Config{})
}

func TestOpenRefusesBadConfigurations(t *testing.T) {
	t.Parallel()
	for says, c := range map[string]idemredis.Config{
		"the prefix":           {Prefix: "a{b}"},
		"at most 64":           {Prefix: strings.Repeat("a", 65)},
		"must not be negative": {Replicas: -1},
		"at least 1s":          {SessionTimeout: 1},
	} {
		_, err := idemredis.Open(t.Context(), nil, c)
		require.ErrorContains(t, err, says)
	}
}

// says returns when the store has a warning with this in it.
func says(t *testing.T, store *idemredis.Store, warning string) {
	t.Helper()
	require.Eventually(t, func() bool { return strings.Contains(strings.Join(store.Warnings(t.Context()), "\n"), warning) },
		time.Minute, 10*time.Millisecond, "%s", warning)
}

// TestWarnings: what has become of the server since the store was opened.
func TestWarnings(t *testing.T) {
	t.Parallel()
	server := startServer(t)
	store := open(t, server.client(), idemredis.Config{})
	require.Empty(t, store.Warnings(t.Context()))
	for _, c := range []struct{ setting, value, warning string }{
		{"maxmemory-policy", "allkeys-lru", "Set it to noeviction"},
		{"no-appendfsync-on-rewrite", "yes", "has no-appendfsync-on-rewrite yes"}, {"appendfsync", "everysec", "has appendfsync everysec"},
		{"appendonly", "no", "has appendonly no"},
		{"maxmemory", "1mb", "Raise maxmemory"},
	} {
		_, err := server.command("CONFIG", "SET", c.setting, c.value)
		require.NoError(t, err)
		says(t, store, c.warning)
	}
	server.Kill()
	brief, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	require.Contains(t, strings.Join(store.Warnings(brief), "\n"), "does not answer")
}

// TestReplicaWarnings: a replica that stands still, and one that is gone.
func TestReplicaWarnings(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	primary, replica, _ := startPair(t)
	store := open(t, primary.client(), idemredis.Config{Replicas: 1})
	require.Empty(t, store.Warnings(t.Context()))
	require.NoError(t, replica.Signal(syscall.SIGSTOP))
	says(t, store, "a failover would lose what came since")
	replica.Kill()
	says(t, store, "has 0 replicas, and Config.Replicas waits for 1")
}

// TestDiskOfServerFull: new keys are refused, and what is there is answered.
func TestDiskOfServerFull(t *testing.T) {
	needs.Root(t) // to mount a small disk that only the server sees
	needs.Mounts(t)
	t.Parallel()
	server := newServer(t, "--appendfsync", "everysec") // with always, a full disk stops it
	disk := filepath.Join(server.Dir, "disk")
	require.NoError(t, os.Mkdir(disk, 0o700))
	server.Within = []string{"unshare", "--mount", "sh", "-c", `mount -t tmpfs -o size=4m tmpfs "$0" && exec "$@"`, disk}
	server.Args = append(server.Args, "--dir", disk)
	server.start()
	store := open(t, server.client(), idemredis.Config{AcceptCrashLoss: true})
	small, err := store.Create(t.Context(), record(store, "small"))
	require.NoError(t, err)
	require.Eventually(t, func() bool {
		large := record(store, fmt.Sprint(store.Now().UnixNano()))
		large.Value = make([]byte, 100_000)
		_, err = store.Create(t.Context(), large)
		return err != nil
	}, time.Minute, time.Millisecond)
	require.ErrorIs(t, err, idem.ErrFull)
	says(t, store, "cannot write its file")
	found, err := store.Get(t.Context(), small.Key)
	require.NoError(t, err)
	require.Equal(t, small, found)
}
