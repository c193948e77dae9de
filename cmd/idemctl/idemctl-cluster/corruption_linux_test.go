package main

import (
	"encoding/hex"
	"log/slog"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/cli"
)

// corruptible starts a server. corrupt changes a byte of a record beyond what a listing downloads,
// and fails the test unless it has changed exactly one record.
type corruptible func(t *testing.T) (db string, corrupt func(key string))

func corruptiblePostgres(t *testing.T) (string, func(string)) {
	p := newPostgres(t)
	p.Run(t)
	return p.url("idem"), func(key string) {
		out, err := p.try(`UPDATE idem.records SET data = set_byte(data, 9000, get_byte(data, 9000) # 1) WHERE key = '\x` + hex.EncodeToString([]byte(key)) + `'`)
		require.NoError(t, err, out)
		require.Regexp(t, `(?m)^UPDATE 1$`, out, "records corrupted for %q", key)
	}
}

func corruptibleRedis(t *testing.T) (string, func(string)) {
	r := newRedis(t, "")
	return r.url(t, "default", false), func(key string) {
		const script = `local corrupted = 0
		for _, name in ipairs(redis.call('KEYS', '*')) do
			if name:sub(-#ARGV[1]) == ARGV[1] then
				local old = redis.call('GETRANGE', name, 9000, 9000):byte()
				redis.call('SETRANGE', name, 9000, string.char(255 - old))
				corrupted = corrupted + 1
			end
		end
		return corrupted`
		require.Regexp(t, `(?m)^1$`, r.do(t, "EVAL", script, "0", "r:"+key), "records corrupted for %q", key)
	}
}

// serveAdmin returns the address of a service on the store.
func serveAdmin(t *testing.T, db string) string {
	u, err := url.Parse(db)
	require.NoError(t, err)
	store, disconnect, err := connect(t.Context(), u, app.ServerConfig{}, slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, store.Close()); disconnect() })
	g, err := idem.New(store)
	require.NoError(t, err)
	api := admin.New(g, admin.Config{})
	service := httptest.NewServer(api)
	t.Cleanup(func() { service.Close(); require.NoError(t, api.Close()) })
	return service.URL
}

func TestCorruptionInALargeRecord(t *testing.T) {
	for server, start := range map[string]corruptible{"postgres": corruptiblePostgres, "redis": corruptibleRedis} {
		for part, lines := range map[string]string{"record": "4000", "chunk": "100000"} {
			t.Run(server+"/"+part, func(t *testing.T) {
				db, corrupt := start(t)
				run(t, 0, db, "run", "--key", "large", "--", "seq", lines)
				bad := "run/large"
				if part == "chunk" {
					names, err := command(db, "ls", "--kind", "run.chunk", "-o", "name").Output()
					require.NoError(t, err)
					bad, _, _ = strings.Cut(string(names), "\n")
				}
				corrupt(bad)
				for _, access := range [][]string{{"--db", db}, {"--addr", serveAdmin(t, db)}} {
					checkCorruption(t, access, bad)
				}
			})
		}
	}
}

func checkCorruption(t *testing.T, access []string, bad string) {
	exits := func(code int, args ...string) string {
		t.Helper()
		var out strings.Builder
		a := &app.App{In: strings.NewReader(""), Out: &out, Err: &out, Getenv: func(string) string { return "" }, Connect: connect}
		require.Equal(t, code, cli.RunApp(t.Context(), a, append(args, access...)), "%s %s: %.2000s", access[0], args, &out)
		return out.String()
	}
	dir := t.TempDir()
	exits(app.ExitPartial, "export", filepath.Join(dir, "all"), "--records-only")
	exits(app.ExitPartial, "export", filepath.Join(dir, "some"), "--scope", "run")
	if bad != "run/large" {
		return
	}
	backup := filepath.Join(dir, "backup")
	require.Contains(t, exits(app.ExitPartial, "purge", "--scope", "run", "--backup", backup, "--yes"), bad+" is corrupt")
	saved, err := os.ReadFile(backup)
	require.NoError(t, err)
	require.NotContains(t, string(saved), bad)
	require.Contains(t, exits(app.ExitOK, "ls", "-o", "name"), bad, "a purge keeps what its backup lacks")
}
