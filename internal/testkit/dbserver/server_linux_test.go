package dbserver_test

import (
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/testkit/dbserver"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// A benchmark leaves out a server on ErrNotInstalled, and IDEM_SERVERS must never fall back to the system's version.
func TestMissingPrograms(t *testing.T) {
	t.Setenv("IDEM_SERVERS", t.TempDir())
	dir := t.TempDir()
	require.ErrorIs(t, dbserver.InitPostgres(dir, ""), dbserver.ErrNotInstalled)
	require.ErrorIs(t, dbserver.InitRedis(dir), dbserver.ErrNotInstalled)
	for _, server := range []*dbserver.Server{dbserver.Postgres(dir), dbserver.Redis(dir)} {
		require.ErrorIs(t, server.Start(), dbserver.ErrNotInstalled)
		server.Stop()
	}
}

func TestFailedStartReportsTheLog(t *testing.T) {
	dbserver.NeedRedis(t)
	dir := needs.SocketDir(t)
	require.NoError(t, dbserver.InitRedis(dir, "no-such-setting yes"))
	require.ErrorContains(t, dbserver.Redis(dir).Start(), "no-such-setting")
}

func TestPausedServerShutsDownCleanly(t *testing.T) {
	dbserver.NeedRedis(t)
	server := dbserver.Redis(needs.SocketDir(t))
	require.NoError(t, dbserver.InitRedis(server.Dir))
	server.Run(t)
	require.NoError(t, server.Signal(syscall.SIGSTOP))
	require.NoError(t, server.End(syscall.SIGINT))
}
