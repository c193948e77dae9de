package main

import (
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/cmd/idemctl/internal/stepstest"
	_ "github.com/idembolt/idem/internal/testkit/steadyhttp"
)

func TestMain(m *testing.M) {
	if os.Getenv("IDEM_TEST_MAIN") != "" {
		main()
	}
	stepstest.Main(openGuard)
	os.Exit(m.Run())
}

func command(db string, args ...string) *exec.Cmd {
	cmd := exec.Command(os.Args[0], append([]string{"--db", db}, args...)...)
	cmd.Env = append(os.Environ(), "IDEM_TEST_MAIN=1")
	return cmd
}

// run checks the exit code and that the output, which it returns, has no password.
func run(t *testing.T, code int, db string, args ...string) string {
	t.Helper()
	cmd := command(db, args...)
	out, err := cmd.CombinedOutput()
	assert.Equal(t, code, cmd.ProcessState.ExitCode(), "%q: %v: %s", args, err, out)
	assert.NotContains(t, string(out), password, args)
	return string(out)
}

func TestServers(t *testing.T) {
	for name, start := range map[string]func(*testing.T) string{"postgres": startPostgres, "redis": startRedis} {
		t.Run(name, func(t *testing.T) {
			server := start(t)
			for name, test := range map[string]func(*testing.T, string){
				"commands": testCommands, "transfer": testTransfer, "proxies": testProxies, "mistakes": testMistakes,
				"erasure": testErasure,
			} {
				t.Run(name, func(t *testing.T) { test(t, server+name) })
			}
		})
	}
}

func testCommands(t *testing.T, db string) {
	large := []string{"run", "-q", "--key", "large", "--", "sh", "-c", "echo $$; seq 300000"}
	first := run(t, 0, db, large...)
	assert.True(t, first == run(t, 0, db, large...), "the replay differs")

	stalls := []string{"run", "--key", "stalls", "--timeout", "10ms", "--", "sleep", "600"}
	run(t, 124, db, stalls...)
	assert.Contains(t, run(t, 76, db, stalls...), "idemctl-cluster --db ")
	assert.Contains(t, run(t, 0, db, "ls", "--state", "interrupted"), "stalls")
	run(t, 0, db, "resolve", "run/stalls", "--retry", "--reason", "checked")
	run(t, 124, db, stalls...)
	run(t, 0, db, "purge", "run/stalls", "--yes")
	run(t, 3, db, "get", "run/stalls")

	for _, call := range []string{"ls", "get run/large", "info", "stats", "report", "doctor"} {
		run(t, 0, db, strings.Fields(call)...)
		run(t, 0, db, strings.Fields(call+" -o json")...)
	}
	assert.NotContains(t, run(t, 0, db, "metrics"), "file_bytes")
	token := strings.TrimSpace(run(t, 0, db, "token", "issue", "--scope", "form"))
	run(t, 0, db, "token", "consume", "--scope", "form", token)
	run(t, 1, db, "token", "consume", "--scope", "form", token)

	page := "http://" + serve(t, command(db, "ui"), "http://")
	jar, err := cookiejar.New(nil)
	require.NoError(t, err)
	resp, err := (&http.Client{Jar: jar}).Get(page)
	require.NoError(t, err)
	assert.NotContains(t, body(t, resp), password)

	file := filepath.Join(t.TempDir(), "file")
	for _, args := range [][]string{{"check"}, {"compact"}, {"snapshot", file}, {"restore", file}, {"salvage", file}, {"salvage", "--in-place"}, {"reset-journal", "-y"}, {"reset-clock", "-y"}} {
		assert.Contains(t, run(t, 2, db, args...), "needs a file store")
	}
	assert.Contains(t, run(t, 2, db, "tail"), "running service")

	run(t, 0, db, "purge", "--prefix", "run/", "--yes")
	assert.False(t, first == run(t, 0, db, large...), "a purged key was replayed")
}

func testTransfer(t *testing.T, db string) {
	dir := t.TempDir()
	job := []string{"run", "-q", "--key", "job", "--", "sh", "-c", "echo $$"}
	from, export := dir+"/first.db", dir+"/export"
	first := run(t, 0, from, job...)
	for _, to := range []string{db, dir + "/second.db"} {
		run(t, 0, from, "export", export) // it replaces that of the store before the move
		run(t, 1, to, "ls")               // none of these three creates the store
		run(t, 0, to, "each", "--dry-run", "--scope", "s", "--", "echo", "{}")
		run(t, 0, to, "import", "--dry-run", export)
		run(t, 0, to, "import", export)
		assert.Equal(t, first, run(t, 0, to, job...))
		from = to
	}
	run(t, 0, dir+"/other.db", job...)
	run(t, 0, dir+"/other.db", "snapshot", dir+"/other.snapshot")
	assert.Contains(t, run(t, 2, dir+"/other.db", "export", export), "another secret")
	assert.Contains(t, run(t, 2, db, "export", dir+"/other.snapshot"), "another secret")
}

func testProxies(t *testing.T, db string) {
	var calls atomic.Int32
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = fmt.Fprint(w, calls.Add(1)) }))
	defer service.Close()
	var proxies [2]string
	for i := range proxies {
		line := serve(t, command(db, "proxy", "--listen", "127.0.0.1:0", "--to", service.URL, "--scope", "shop", "--credentials", "none"), "listening on ")
		proxies[i], _, _ = strings.Cut(line, ",")
	}
	for i := range proxies {
		for _, proxy := range []string{proxies[i], proxies[1-i]} {
			req, err := http.NewRequestWithContext(t.Context(), http.MethodPost, proxy+"/charges", nil)
			require.NoError(t, err)
			req.Header.Set("Idempotency-Key", fmt.Sprint("order-", i))
			resp, err := http.DefaultClient.Do(req)
			require.NoError(t, err)
			assert.Equal(t, fmt.Sprint(i+1), body(t, resp))
		}
	}
	assert.EqualValues(t, 2, calls.Load())
}

func body(t *testing.T, resp *http.Response) string {
	t.Helper()
	defer func() { _ = resp.Body.Close() }()
	text, err := io.ReadAll(resp.Body)
	require.NoError(t, err)
	assert.Equal(t, http.StatusOK, resp.StatusCode, "%s", text)
	return string(text)
}

func testMistakes(t *testing.T, db string) {
	wrong := strings.Replace(db, password, password+"x", 1)
	assert.Contains(t, run(t, 1, wrong, "ls"), "password")
	run(t, 125, wrong, "each", "-o", "json", "--scope", "s", "--", "echo", "{}")
	run(t, 2, db+"&connect_timeout=soon&sslpassword="+password, "ls")
	run(t, 2, strings.Replace(db, password, "1/"+password, 1), "ls")
	run(t, 2, db, "info", db)
	run(t, 0, strings.Replace(db, ":"+password, "", 1)+"&password="+password, "run", "--key", "k", "--", "true")
}
