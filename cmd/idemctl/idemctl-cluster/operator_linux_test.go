package main

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/testkit/needs"
)

// access is what new processes can do with a server in some state.
type access struct {
	reads, replays, claims, purges bool
	stale                          bool // whatever reads must warn of stale records
}

var (
	everything   = access{reads: true, replays: true, claims: true, purges: true}
	noNewKeys    = access{reads: true, replays: true, purges: true}
	noWrites     = access{reads: true, replays: true}
	staleCopy    = access{reads: true, stale: true}
	inaccessible = access{}
)

// serverState is a row of TestOperatorGetsIn.
type serverState struct {
	name string
	// enter starts a server, calls seed with its URL, brings it into the state, and returns the URL to test.
	enter func(t *testing.T, seed func(db string)) string
	access
	cause, next string // in the error of whatever fails
	finding     string // in the output of doctor
	slow        bool   // something waits for the whole call timeout
}

// TestOperatorGetsIn runs the same commands, each in a new process, against servers that are full, read-only, starting or restricted.
func TestOperatorGetsIn(t *testing.T) {
	needs.Markdown(t)
	const toPrimary = "connect to the primary"
	for _, state := range []serverState{
		{name: "postgres/full disk", enter: fullPostgres, access: noNewKeys, cause: "disk of the server", next: "purge records"},
		{name: "postgres/read-only", enter: readOnlyPostgres, access: noWrites, cause: "default_transaction_read_only", next: "turn that setting off", finding: "default_transaction_read_only"},
		{name: "postgres/fenced", enter: fencedPostgres, access: staleCopy, cause: "standby", next: toPrimary, finding: "default_transaction_read_only"},
		{name: "postgres/standby", enter: standbyPostgres, access: staleCopy, cause: "standby", next: toPrimary, finding: "PostgreSQL is a standby"},
		{name: "postgres/starting", enter: startingPostgres(time.Hour), access: inaccessible, cause: "starting up", next: "try again", slow: true},
		{name: "postgres/starts in time", enter: startingPostgres(2 * time.Second), access: everything, slow: true},
		{name: "postgres/documented grants", enter: restrictedPostgres(""), access: everything},
		{name: "postgres/too few grants", enter: restrictedPostgres("ALL TABLES"), access: inaccessible, cause: "permission denied", next: "README"},

		{name: "redis/full memory", enter: fullRedis, access: noNewKeys, cause: "maxmemory", next: "purge records", finding: "Raise maxmemory"},
		{name: "redis/failing disk", enter: unsavedRedis, access: noWrites, cause: "cannot write to its disk", next: "free space", finding: "cannot write its file"},
		{name: "redis/too few replicas", enter: lonelyRedis, access: noWrites, cause: "min-replicas-to-write", next: "restore", finding: "min-replicas-to-write"},
		{name: "redis/replica", enter: replicaRedis("yes"), access: staleCopy, cause: "is a replica", next: toPrimary, finding: "redis is a replica", slow: true},
		{name: "redis/writable replica", enter: replicaRedis("no"), access: inaccessible, cause: "replica-read-only no", next: toPrimary},
		{name: "redis/starting", enter: startingRedis(time.Hour, false), access: inaccessible, cause: "redis is starting", next: "try again", slow: true},
		{name: "redis/starts in time", enter: startingRedis(2*time.Second, false), access: everything, slow: true},
		{name: "redis/documented ACL", enter: restrictedRedis("", false), access: everything},
		{name: "redis/no channels", enter: restrictedRedis("&{idem*", false), access: everything, finding: "ACL rules &{idem*"},
		{name: "redis/too narrow an ACL", enter: restrictedRedis("~{idem*", false), access: inaccessible, cause: "NOPERM", next: "README"},

		{name: "sentinel/starting", enter: startingRedis(time.Hour, true), access: inaccessible, cause: "redis is starting", next: "try again", slow: true},
		{name: "sentinel/starts in time", enter: startingRedis(2*time.Second, true), access: everything, slow: true},
		{name: "sentinel/documented ACL", enter: restrictedRedis("", true), access: everything},
		{name: "sentinel/too narrow an ACL", enter: restrictedRedis("+role", true), access: inaccessible, cause: "'role'", next: "README"},
	} {
		t.Run(state.name, func(t *testing.T) {
			if state.slow {
				needs.Time(t)
			}
			t.Parallel()
			state.test(t)
		})
	}
}

func (s *serverState) test(t *testing.T) {
	dir := t.TempDir()
	job := func(key string) []string {
		return []string{"run", "--key", key, "--", "sh", "-c", `echo ran >>"$0"; echo output`, filepath.Join(dir, key)}
	}
	var requests atomic.Int32
	service := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { requests.Add(1) }))
	defer service.Close()
	db := s.enter(t, func(db string) {
		run(t, 0, db, job("kept")...)
		run(t, 0, db, job("purged")...)
		run(t, 0, db, job("purged-too")...) // its deletion queues behind the first
		if s.reads && !s.claims {
			t.Run("seed", func(t *testing.T) { require.Equal(t, http.StatusOK, post(t, proxyOn(t, db, service.URL), "kept")) })
		}
	})

	var calls sync.WaitGroup // concurrently, because each may wait for the server
	check := func(works bool, failure int, shows string, args ...string) {
		calls.Go(func() {
			began := time.Now()
			if !works {
				out := run(t, failure, db, args...)
				assert.Contains(t, out, s.cause, args)
				assert.Contains(t, out, s.next, args)
				assert.Less(t, time.Since(began), 30*time.Second, args)
				return
			}
			out := run(t, 0, db, args...)
			assert.Contains(t, out, shows, args)
			assert.Equal(t, s.stale, strings.Contains(out, "may be stale"), "%q: %s", args, out)
		})
	}
	check(s.replays, 125, "output", job("kept")...)
	check(s.claims, 125, "output", job("new")...)
	check(s.reads, 1, "run/kept", "ls")
	check(s.reads, 1, "completed", "get", "run/kept")
	check(s.reads, 1, "completed", "stats")
	check(s.reads, 1, s.finding, "doctor")
	check(s.reads, 1, "", "export", filepath.Join(dir, "export"))
	check(s.purges, 1, "", "purge", "--prefix", "run/purged", "--yes")
	calls.Wait()

	runs := func(key string) int {
		log, _ := os.ReadFile(filepath.Join(dir, key)) // missing if the job has never run
		return strings.Count(string(log), "ran")
	}
	assert.Equal(t, 1, runs("kept"))
	assert.Equal(t, s.claims, runs("new") == 1)
	if !s.reads {
		return
	}
	exported, err := os.ReadFile(filepath.Join(dir, "export"))
	require.NoError(t, err)
	assert.Contains(t, string(exported), "kept")
	listed := run(t, 0, db, "ls")
	assert.Equal(t, s.claims, strings.Contains(listed, "run/new"), listed)
	assert.Equal(t, s.purges, !strings.Contains(listed, "run/purged"), listed)

	if !s.claims { // a job reads its key first, whereas a service begins with the claim
		proxy := proxyOn(t, db, service.URL)
		assert.Equal(t, s.replays, post(t, proxy, "kept") == http.StatusOK)
		assert.GreaterOrEqual(t, post(t, proxy, "new"), http.StatusInternalServerError)
		assert.EqualValues(t, 1, requests.Load())
	}
}

// proxyOn runs a proxy until the test ends, and returns its URL.
func proxyOn(t *testing.T, db, service string) string {
	t.Helper()
	address, _, _ := strings.Cut(serve(t, command(db, "proxy", "--listen", "127.0.0.1:0", "--to", service, "--scope", "shop", "--credentials", "none"), "listening on "), ",")
	return address
}

// post returns the status of a request with a key.
func post(t *testing.T, proxy, key string) int {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodPost, proxy+"/charges", nil)
	require.NoError(t, err)
	req.Header.Set("Idempotency-Key", "order-"+key)
	resp, err := http.DefaultClient.Do(req)
	require.NoError(t, err)
	defer func() { _ = resp.Body.Close() }()
	_, err = io.Copy(io.Discard, resp.Body)
	require.NoError(t, err)
	return resp.StatusCode
}
