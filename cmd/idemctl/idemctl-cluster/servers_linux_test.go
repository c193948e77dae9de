package main

import (
	"bufio"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/testkit/dbserver"
	"github.com/idembolt/idem/internal/testkit/needs"
)

const password = "hunter2"

// serve runs cmd until the test ends. It returns the rest of the first line of output that contains ready.
func serve(t *testing.T, cmd *exec.Cmd, ready string) string {
	t.Helper()
	out, err := cmd.StdoutPipe()
	require.NoError(t, err)
	cmd.Stderr = cmd.Stdout
	require.NoError(t, cmd.Start())
	var log strings.Builder
	var reading sync.WaitGroup
	t.Cleanup(func() {
		_ = cmd.Process.Signal(os.Interrupt)
		reading.Wait()
		_ = cmd.Wait()
		require.NotContains(t, log.String(), password)
	})
	logged := io.TeeReader(out, &log)
	for lines := bufio.NewScanner(logged); lines.Scan(); {
		if _, rest, ok := strings.Cut(lines.Text(), ready); ok {
			reading.Go(func() { _, _ = io.Copy(io.Discard, logged) })
			return rest
		}
	}
	t.Fatalf("%s did not start: %s", cmd.Path, &log)
	return ""
}

// startPostgres returns a URL that lacks only the name of a store.
func startPostgres(t *testing.T) string {
	t.Helper()
	dir := needs.SocketDir(t)
	postgresWith(t, dir, "port=5432")
	return "postgres://idem:" + password + "@/postgres?host=" + dir + "&port=5432&schema="
}

// postgresWith runs a server that owns dir and the files in it.
func postgresWith(t *testing.T, dir string, settings ...string) {
	t.Helper()
	dbserver.NeedPostgres(t)
	require.NoError(t, dbserver.InitPostgres(dir, password))
	runServer(t, dbserver.Postgres(dir, settings...))
}

// startRedis is like startPostgres.
func startRedis(t *testing.T) string {
	t.Helper()
	port := needs.Port(t)
	redisWith(t, needs.SocketDir(t), protected+"port "+port)
	return "redis://:" + password + "@127.0.0.1:" + port + "?prefix="
}

// redisWith runs a server or Sentinel in dir. A server is durable unless config overrides that.
func redisWith(t *testing.T, dir, config string, args ...string) *dbserver.Server {
	t.Helper()
	dbserver.NeedRedis(t)
	if !slices.Contains(args, "--sentinel") {
		config = dbserver.RedisDurable + "\n" + config
	}
	require.NoError(t, dbserver.InitRedis(dir, config))
	server := dbserver.Redis(dir, args...)
	runServer(t, server)
	return server
}

// runServer runs a server until the test ends, and then checks that the password is not in its log.
func runServer(t *testing.T, server *dbserver.Server) {
	t.Helper()
	t.Cleanup(func() { require.NotContains(t, server.Log(), password) })
	server.Run(t)
}
