package main

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemhttp"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// startPair starts servers without services, until the test ends.
func startPair(t testing.TB, name string) *servers {
	t.Helper()
	needServer(t, name)
	ctx, c := emptyCluster(t)
	pair, err := startServers(ctx, c, name)
	require.NoError(t, err)
	return pair
}

// emptyCluster returns a cluster without processes, and the context in which they run until the test's cleanup.
func emptyCluster(t testing.TB) (context.Context, *cluster) {
	t.Helper()
	c, err := newCluster() // t.TempDir is too long for a socket
	require.NoError(t, err)
	ctx, cancel := context.WithCancel(context.Background())
	c.kill = cancel
	t.Cleanup(func() {
		c.stop()
		require.NoError(t, os.RemoveAll(c.dir))
	})
	return ctx, c
}

// open returns the store of a service.
func (s *servers) open(t testing.TB) idem.Store {
	t.Helper()
	store, err := s.engine.open(t.Context(), s.leader().dir, nil)
	require.NoError(t, err)
	return store
}

// TestServerStandsStill: the server is stopped under load, for as long as IDEM_STOPPED says. Every request is refused in time, with 503 and
// when to come back. Neither goroutines nor connections pile up, and nothing is carried out later.
func TestServerStandsStill(t *testing.T) {
	needs.Time(t)
	stopped := storeTimeout + time.Second
	if text := os.Getenv("IDEM_STOPPED"); text != "" {
		var err error
		stopped, err = time.ParseDuration(text)
		require.NoError(t, err)
	}
	for name, engine := range engines {
		if engine.server == nil {
			continue
		}
		t.Run(name, func(t *testing.T) {
			pair := startPair(t, name)
			server := pair.leader()
			guard, err := idem.New(pair.open(t))
			require.NoError(t, err)
			t.Cleanup(func() { require.NoError(t, guard.Close()) })
			protect, err := idemhttp.New(guard, func(*http.Request) (string, error) { return scope, nil })
			require.NoError(t, err)
			var runs atomic.Int64
			handler := protect(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { runs.Add(1) }))
			request := func(i int) *httptest.ResponseRecorder {
				r, w := httptest.NewRequest(http.MethodPost, "/charges", nil), httptest.NewRecorder()
				r.Header.Set(idemhttp.HeaderKey, fmt.Sprintf("invoice-%d", i))
				handler.ServeHTTP(w, r)
				return w
			}
			require.Equal(t, http.StatusOK, request(0).Code)

			const every = 20 * time.Millisecond
			goroutines, connections, most := runtime.NumGoroutine(), sockets(t), 0
			require.True(t, server.signal(syscall.SIGSTOP))
			var waiting sync.WaitGroup
			sent := 0
			for began := time.Now(); time.Since(began) < stopped; time.Sleep(every) {
				sent++
				i := sent
				waiting.Go(func() {
					began := time.Now()
					w := request(i)
					if took := time.Since(began); w.Code != http.StatusServiceUnavailable || w.Header().Get("Retry-After") == "" || took > 5*storeTimeout {
						t.Errorf("a request got %d, Retry-After %q, after %s", w.Code, w.Header().Get("Retry-After"), took)
					}
				})
				most = max(most, runtime.NumGoroutine()-goroutines)
			}
			waiting.Wait()
			held := sockets(t) - connections
			t.Logf("%d requests in %s: at most %d more goroutines, and %d more connections", sent, stopped, most, held)
			require.Less(t, most, 4*int(storeTimeout/every), "of those who wait")
			require.Less(t, held, 20)

			require.True(t, server.signal(syscall.SIGCONT))
			for i := range 1 + sent { // a claim that came late is removed soon
				require.Eventually(t, func() bool { return request(i).Code == http.StatusOK }, time.Minute, time.Millisecond)
			}
			require.EqualValues(t, 1+sent, runs.Load(), "each has run once, when it was sent again")
		})
	}
}

// TestFailover: the server that leads is lost, and the other one has what was acknowledged. All that run then, also the one that has come
// since, end with the cluster.
func TestFailover(t *testing.T) {
	needs.Time(t)
	for name, engine := range engines {
		if engine.server == nil {
			continue
		}
		t.Run(name, func(t *testing.T) {
			pair := startPair(t, name)
			key := idem.Key{Scope: scope, ID: "invoice"}
			charge := func() bool {
				guard, err := idem.New(pair.open(t))
				require.NoError(t, err)
				defer guard.Close()
				res, err := idem.Do(t.Context(), guard, key, nil, func(context.Context, *idem.Attempt) (int, error) { return 1, nil })
				require.NoError(t, err)
				return !res.Replayed
			}
			require.True(t, charge())
			lost := pair.leader().dir
			require.NoError(t, pair.failOver(context.Background())) // a context that does not end with the cluster
			require.NotEqual(t, lost, pair.leader().dir)
			require.False(t, charge())

			pair.cluster.stop()
			require.Len(t, pair.cluster.started, 3)
			for _, server := range pair.cluster.started {
				require.Zero(t, server.pid)
			}
		})
	}
}

// sockets counts those of this process.
func sockets(t *testing.T) (n int) {
	files, err := filepath.Glob("/dev/fd/*")
	require.NoError(t, err)
	for _, file := range files {
		if info, err := os.Stat(file); err == nil && info.Mode().Type() == os.ModeSocket { // else it was closed meanwhile
			n++
		}
	}
	return n
}
