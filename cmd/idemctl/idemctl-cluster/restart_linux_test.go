package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/testkit/dbserver"
	"github.com/idembolt/idem/internal/testkit/forwarder"
	"github.com/idembolt/idem/internal/testkit/needs"
	"github.com/idembolt/idem/internal/testkit/printed"
)

// restartable starts a server that keeps its data, and returns it with the URL of a store.
var restartable = map[string]func(*testing.T) (*dbserver.Server, string){
	"postgres": func(t *testing.T) (*dbserver.Server, string) {
		t.Helper()
		dbserver.NeedPostgres(t)
		dir := needs.SocketDir(t)
		require.NoError(t, dbserver.InitPostgres(dir, ""))
		server := dbserver.Postgres(dir)
		server.Run(t)
		return server, postgresURL(dir)
	},
	"redis": func(t *testing.T) (*dbserver.Server, string) {
		t.Helper()
		port := needs.Port(t)
		return redisWith(t, needs.SocketDir(t), "port "+port), "redis://127.0.0.1:" + port + "?prefix=idem"
	},
}

func postgresURL(socketDir string) string {
	return "postgres://idem@/postgres?port=5432&host=" + socketDir
}

// workshop is a directory in which commands and requests log their names when they start, and wait for a gate to open. A name
// ends with that of its gate.
type workshop string

// largeOutput is too large for the record of a key.
const largeOutput = 2 << 20

func (w workshop) script(name string) []string {
	return []string{"sh", "-c", fmt.Sprintf(`echo $1 >>"$0/log"; until [ -e "$0/${1##*-}" ]; do sleep 0.2; done; head -c %d /dev/zero`, largeOutput), string(w), name}
}

// ServeHTTP does for a request what script does for a command.
func (w workshop) ServeHTTP(to http.ResponseWriter, r *http.Request) {
	args := w.script(r.Header.Get("Idempotency-Key"))
	cmd := exec.CommandContext(r.Context(), args[0], args[1:]...)
	if cmd.Stdout = to; cmd.Run() != nil {
		panic(http.ErrAbortHandler)
	}
}

func (w workshop) open(t *testing.T, gate string) {
	t.Helper()
	writeFile(t, string(w), gate, nil)
}

func (w workshop) started() []string {
	log, _ := os.ReadFile(filepath.Join(string(w), "log")) // missing at first
	return strings.Fields(string(log))
}

func (w workshop) await(t *testing.T, starts int) {
	t.Helper()
	require.Eventually(t, func() bool { return len(w.started()) >= starts }, time.Minute, 20*time.Millisecond)
}

// inBackground starts cmd. The returned function waits for it, checks its exit code and returns its standard error.
func inBackground(t *testing.T, cmd *exec.Cmd) func(code int) string {
	t.Helper()
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	require.NoError(t, cmd.Start())
	wait := sync.OnceValue(cmd.Wait)
	t.Cleanup(func() { _ = cmd.Process.Kill(); _ = wait() })
	return func(code int) string {
		err := wait()
		assert.Equal(t, code, cmd.ProcessState.ExitCode(), "%q: %v: %s", cmd.Args, err, &stderr)
		return stderr.String()
	}
}

// TestWorkSurvivesRestart checks the advice of docs/cluster.md: a session timeout of twice the restart is the only setting needed.
func TestWorkSurvivesRestart(t *testing.T) {
	timeouts := map[time.Duration]time.Duration{20 * time.Second: 40 * time.Second, 35 * time.Second: 70 * time.Second, time.Minute: 2 * time.Minute}
	if testing.Short() {
		timeouts = map[time.Duration]time.Duration{time.Second: 40 * time.Second}
	}
	var all sync.WaitGroup // they mostly wait, so -parallel should not limit them
	defer all.Wait()
	for name, start := range restartable {
		for restart, timeout := range timeouts {
			all.Go(func() {
				t.Run(fmt.Sprint(name, "/", restart), func(t *testing.T) {
					server, db := start(t)
					testRestart(t, server, fmt.Sprint(db, "&session_timeout=", timeout), restart, timeout)
				})
			})
		}
	}
}

// testRestart has work of each kind end during the restart, and after it.
func testRestart(t *testing.T, server *dbserver.Server, db string, restart, timeout time.Duration) {
	t.Helper()
	w := workshop(t.TempDir())
	service := httptest.NewServer(w)
	t.Cleanup(service.Close)
	proxy, _, _ := strings.Cut(serve(t, command(db, "proxy", "--listen", "127.0.0.1:0", "--to", service.URL, "--scope", "shop", "--credentials", "none"), "listening on "), ",")
	var requests sync.WaitGroup
	t.Cleanup(requests.Wait)

	jobs, items, keys := []string{"job-during", "job-after"}, []string{"1-during", "2-after", "3-after", "4-after"}, []string{"post-during", "post-after"}
	list := writeFile(t, string(w), "list", []byte(strings.Join(items, "\n")))
	calls := [][]string{append([]string{"each", "--scope", "batch", "-j", "2", "--file", list, "--"}, w.script("{}")...)}
	for _, job := range jobs {
		calls = append(calls, append([]string{"run", "--key", job, "--"}, w.script(job)...))
	}
	var waits []func(int) string
	for _, call := range calls {
		waits = append(waits, inBackground(t, command(db, call...)))
	}
	for _, key := range keys {
		requests.Go(func() { requestLarge(t, proxy, key) })
	}
	w.await(t, 6)
	requireLeases(t, db, 6, 2*timeout)

	server.Stop()
	stopped := time.Now()
	w.open(t, "during")
	keys = append(keys, "new-after")
	requests.Go(func() { requestLarge(t, proxy, "new-after") }) // it waits for the server
	time.Sleep(time.Until(stopped.Add(restart)))
	require.NoError(t, server.Start())
	t.Log("the server was unavailable for", time.Since(stopped))
	time.Sleep(time.Until(stopped.Add(restart * 3 / 2))) // a session that was not confirmed again has ended by then
	w.open(t, "after")
	for _, wait := range waits {
		assert.NotContains(t, wait(0), "not kept")
	}
	requests.Wait()

	for _, call := range calls {
		run(t, 0, db, call...) // an incomplete replay has another exit code
	}
	for _, key := range keys {
		requestLarge(t, proxy, key)
	}
	assert.ElementsMatch(t, slices.Concat(jobs, items, keys), w.started())
}

func requestLarge(t *testing.T, proxy, key string) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodPost, proxy+"/charges", nil)
	if !assert.NoError(t, err) {
		return
	}
	req.Header.Set("Idempotency-Key", key)
	resp, err := http.DefaultClient.Do(req)
	if !assert.NoError(t, err, key) {
		return
	}
	defer func() { _ = resp.Body.Close() }()
	size, err := io.Copy(io.Discard, resp.Body)
	assert.NoError(t, err, key)
	assert.Equal(t, http.StatusOK, resp.StatusCode, key)
	assert.EqualValues(t, largeOutput, size, key)
}

// requireLeases checks the number of running attempts and the length of their leases.
func requireLeases(t *testing.T, db string, attempts int, lease time.Duration) {
	t.Helper()
	records := json.NewDecoder(strings.NewReader(run(t, 0, db, "ls", "-q", "--state", "processing", "-o", "jsonl")))
	for range attempts {
		var rec struct {
			Key        string
			UpdatedAt  time.Time `json:"updated_at"`
			LeaseUntil time.Time `json:"lease_until"`
		}
		require.NoError(t, records.Decode(&rec))
		require.Equal(t, lease, rec.LeaseUntil.Sub(rec.UpdatedAt), rec.Key)
	}
	require.False(t, records.More())
}

func TestExplicitLeaseStays(t *testing.T) {
	_, db := restartable["redis"](t)
	db += "&session_timeout=10m"
	w := workshop(t.TempDir())
	service := httptest.NewServer(w)
	t.Cleanup(service.Close)
	config := writeFile(t, string(w), "proxy.yaml", []byte("policy: mine\npolicies: {mine: {lease: 30s}}"))
	proxy, _, _ := strings.Cut(serve(t, command(db, "proxy", "--config", config, "--listen", "127.0.0.1:0", "--to", service.URL, "--scope", "shop", "--credentials", "none"), "listening on "), ",")
	var request sync.WaitGroup
	t.Cleanup(request.Wait)
	request.Go(func() { requestLarge(t, proxy, "request") })
	w.await(t, 1)
	requireLeases(t, db, 1, 30*time.Second)
	w.open(t, "request")
	request.Wait()

	wait := inBackground(t, command(db, append([]string{"run", "--key", "job", "--lease", "1m", "--"}, w.script("job")...)...))
	w.await(t, 2)
	requireLeases(t, db, 1, time.Minute)
	w.open(t, "job")
	wait(0)
}

func TestPrintedCommandCompletesUnrecordedItem(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	server, db := restartable["redis"](t)
	w := workshop(t.TempDir())
	list := writeFile(t, string(w), "list", []byte("item"))
	batch := append([]string{"each", "-q", "--scope", "s", "--max-output", "0", "--file", list, "--"}, w.script("{}")...)
	wait := inBackground(t, command(db, batch...))
	w.await(t, 1)
	server.Stop()
	w.open(t, "item")
	args := strings.TrimPrefix(printed.Call(t, wait(125), "resolve"), "idemctl-cluster")
	require.NoError(t, server.Start())
	run(t, 76, db, batch...) // it waits until the item is interrupted

	resolve := exec.Command("sh", "-c", `"$0"`+args, os.Args[0])
	resolve.Env = command(db).Env
	inBackground(t, resolve)(0)
	run(t, 0, db, batch...)
	require.Len(t, w.started(), 1)
}

func TestCommandEndsBeforeSuccessorStarts(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	// The empty environment hides the command from the check for survivors, as another host would.
	const script = `[ -e "$0/log" ] && exec echo second >>"$0/log"; trap '' TERM; while :; do echo first >>"$0/log"; sleep 0.05; done`
	server, direct := restartable["postgres"](t)
	for name, tt := range map[string]struct{ timeout, flags string }{
		"session":         {"4s", ""},
		"lease":           {"1m", "--lease 12s"},
		"after --timeout": {"4s", "--timeout 1s"},
	} {
		t.Run(name, func(t *testing.T) {
			w, far := workshop(t.TempDir()), needs.SocketDir(t)
			network := forwarder.Start(t, filepath.Join(far, dbserver.PostgresSocketName), filepath.Join(server.Dir, dbserver.PostgresSocketName), 0)
			job := slices.Concat([]string{"run", "--key", name, "--on-interrupted", "rerun", "--wait", "1m"}, strings.Fields(tt.flags),
				[]string{"--", "env", "-i", "PATH=" + os.Getenv("PATH"), "sh", "-c", script, string(w)})
			inBackground(t, command(postgresURL(far)+"&session_timeout="+tt.timeout, job...))
			w.await(t, 1)
			network.Partition()
			run(t, 0, direct, job...)
			time.Sleep(500 * time.Millisecond) // a first command that still runs writes again meanwhile
			log := w.started()
			require.Equal(t, "second", log[len(log)-1])
		})
	}
}
