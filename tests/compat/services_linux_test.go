package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/testkit/dbserver"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// While a service of one version holds the file, both versions work through its socket.
func TestNewestReleaseOnSharedSocket(t *testing.T) {
	inBothOrders(t, buildNewestRelease(t), buildTree(t, "../.."), func(f sharedFile, service, client string) {
		f.dir = needs.SocketDir(f)
		f.serve(service)
		f.share(together, client, service)

		f.works(client, "run/job-a", "ls", "--state", "completed", "--scope", "run")
		f.works(client, "completed", "get", "run/job-a")
		for _, command := range []string{"info", "stats", "report", "check", "export"} {
			f.prints(client, command)
		}
		f.prints(client, "purge run/job-a --yes")
		require.Equal(f, "run/job-b\n", f.prints(service, "ls run/job-a -o name")+f.prints(service, "ls run/job-b -o name"))

		timedOut := f.command(service, strings.Fields("run --key slow --timeout 50ms -- sleep 600")...)
		require.EqualError(f, timedOut.Run(), "exit status 124")
		f.prints(client, "resolve run/slow --completed --reason checked")
		require.Equal(f, "run/slow\n", f.prints(service, "ls run/slow --state completed -o name"))
	})
}

// serve has a proxy hold the file until the test ends, so that others can use only its socket.
func (f sharedFile) serve(idemctl string) {
	backend := httptest.NewServer(http.NotFoundHandler())
	f.Cleanup(backend.Close)
	proxy := f.command(idemctl, "proxy", "--listen", "127.0.0.1:0", "--to", backend.URL, "--scope-header", "X-Tenant")
	proxy.Stderr = f.Output()
	require.NoError(f, proxy.Start())
	f.Cleanup(func() { _ = proxy.Wait() }) // the end of the test's context kills it
	require.Eventually(f, func() bool { return exists(filepath.Join(f.dir, "idem.db.sock")) }, time.Minute, 10*time.Millisecond)
}

// Both versions use one store in PostgreSQL or Redis at the same time, whichever created it.
func TestNewestReleaseOnSharedServer(t *testing.T) {
	released, current := buildCluster(t, unpackNewestRelease(t)), buildCluster(t, "../..")
	for name, start := range map[string]func(*testing.T) string{"PostgreSQL": startPostgres, "Redis": startRedis} {
		t.Run(name, func(t *testing.T) {
			server, stores := start(t), 0
			inBothOrders(t, released, current, func(f sharedFile, first, second string) {
				stores++
				url := fmt.Sprint(server, "store", stores)
				f.share(together, f.withStore(first, url), f.withStore(second, url))
				require.NoFileExists(f, filepath.Join(f.dir, "idem.db"))
			})
		})
	}
}

func buildCluster(t *testing.T, tree string) string {
	binary := filepath.Join(t.TempDir(), "idemctl-cluster")
	_, err := output(filepath.Join(tree, "cmd/idemctl/idemctl-cluster"), "go", "build", "-buildvcs=false", "-ldflags=-s", "-o", binary, ".")
	require.NoError(t, err)
	return binary
}

// withStore returns a script that calls idemctl with the store at url instead of the file.
func (f sharedFile) withStore(idemctl, url string) string {
	script := filepath.Join(f.TempDir(), "idemctl")
	require.NoError(f, os.WriteFile(script, fmt.Appendf(nil, "#!/bin/sh\nIDEM_DB='%s' exec '%s' \"$@\"\n", url, idemctl), 0o700))
	return script
}

// startPostgres returns a URL that lacks only the name of a store.
func startPostgres(t *testing.T) string {
	dbserver.NeedPostgres(t)
	dir := needs.SocketDir(t)
	require.NoError(t, dbserver.InitPostgres(dir, "secret"))
	dbserver.Postgres(dir, "port=5432").Run(t)
	return "postgres://idem:secret@/postgres?host=" + dir + "&port=5432&schema="
}

// startRedis is like startPostgres.
func startRedis(t *testing.T) string {
	dbserver.NeedRedis(t)
	dir, port := needs.SocketDir(t), needs.Port(t)
	require.NoError(t, dbserver.InitRedis(dir, "appendonly yes", "appendfsync always", "port "+port))
	dbserver.Redis(dir).Run(t)
	return "redis://127.0.0.1:" + port + "?prefix="
}
