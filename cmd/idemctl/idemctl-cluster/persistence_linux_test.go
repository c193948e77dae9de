package main

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/testkit/needs"
)

func TestRedisThatLosesKeysInACrash(t *testing.T) {
	port := needs.Port(t)
	server := redisWith(t, needs.SocketDir(t), "appendfsync everysec\nport "+port)
	db := "redis://127.0.0.1:" + port
	accepting := db + "?accept_crash_loss=true"
	job := []string{"run", "--key", "new", "--", "true"}
	for _, rejecting := range []string{db, db + "?accept_crash_loss=false"} {
		out := run(t, 125, rejecting, job...)
		require.Contains(t, out, "CONFIG SET appendonly yes appendfsync always")
		require.Contains(t, out, "accept_crash_loss=true")
	}
	require.Contains(t, run(t, 2, db+"?accept_crash_loss=maybe", "ls"), "true or false")

	runsOnce(t, accepting)
	require.Contains(t, run(t, 0, accepting, "doctor"), "appendfsync everysec")
	require.Contains(t, run(t, 1, db, "doctor"), "appendfsync everysec")
	require.Contains(t, run(t, 0, db, "ls"), "run/job")
	run(t, 0, db, "export", filepath.Join(t.TempDir(), "export"))

	askRedis(t, server, "CONFIG", "SET", "maxmemory-policy", "allkeys-lru")
	require.Contains(t, run(t, 125, accepting, job...), "set it to noeviction")
}
