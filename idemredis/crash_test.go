package idemredis_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"runtime"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemhttp"
	"github.com/idembolt/idem/idemredis"
)

// tally is what became of the calls for each key.
type tally struct {
	mu     sync.Mutex
	runs   map[idem.Key]int
	doubts map[idem.Key]int // answers that left the outcome open
	done   int
	errs   map[string]int
}

func newTally() *tally {
	return &tally{runs: make(map[idem.Key]int), doubts: make(map[idem.Key]int), errs: make(map[string]int)}
}

// call uses the key once and notes what came of it.
func (c *tally) call(ctx context.Context, guard *idem.Guard, key idem.Key) {
	_, err := idem.Do(ctx, guard, key, nil, func(context.Context, *idem.Attempt) (int, error) {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.runs[key]++
		return 0, nil
	})
	c.mu.Lock()
	defer c.mu.Unlock()
	if err == nil {
		c.done++
		return
	}
	if errors.Is(err, idem.ErrInProgress) {
		return
	}
	c.errs[fmt.Sprintf("%.60s", err)]++
	if errors.Is(err, idem.ErrInterrupted) || errors.Is(err, idem.ErrNotRecorded) {
		c.doubts[key]++
	}
}

// progress returns when n more calls have succeeded.
func (c *tally) progress(t *testing.T, n int) {
	t.Helper()
	done := func() int {
		c.mu.Lock()
		defer c.mu.Unlock()
		return c.done
	}
	began := done()
	require.Eventually(t, func() bool { return done() >= began+n }, time.Minute, time.Millisecond, "calls do not go on")
}

// check wants no key to have run twice, since nobody has asked for that after an interruption, and none to be held by a
// claim that nobody knows of.
func (c *tally) check(t *testing.T, store *idemredis.Store) {
	t.Helper()
	require.EventuallyWithT(t, func(t *assert.CollectT) { // a claim that came late is removed soon
		for rec, err := range store.Scan(context.Background(), idem.Query{}) {
			if assert.NoError(t, err) && rec.State == idem.Processing && c.doubts[rec.Key] == 0 {
				t.Errorf("%q is still claimed, no answer said that its outcome is open", rec.Key)
			}
		}
	}, time.Minute, time.Millisecond)
	c.mu.Lock()
	defer c.mu.Unlock()
	for key, runs := range c.runs {
		if runs > 1 {
			t.Errorf("%q ran %d times, %d answers said that its outcome is open", key, runs, c.doubts[key])
		}
	}
	t.Logf("%d keys ran, %d calls succeeded, %d keys in doubt, errors: %v", len(c.runs), c.done, len(c.doubts), c.errs)
}

// load has callers use keys, some of them several times, until stop is called.
func (c *tally) load(t *testing.T, stores ...*idemredis.Store) (stop func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	for _, store := range stores {
		guard, err := idem.New(store)
		require.NoError(t, err)
		t.Cleanup(func() { require.NoError(t, guard.Close()) })
		for range 4 {
			running.Go(func() {
				for n := 0; ctx.Err() == nil; n++ {
					c.call(context.WithoutCancel(ctx), guard, idem.Key{Scope: "load", ID: fmt.Sprint(n/2 + rand.N(3))})
				}
			})
		}
	}
	return func() {
		cancel()
		running.Wait()
	}
}

// TestServerKilledUnderLoad: it is back within a second, and nobody but it has to do anything.
func TestServerKilledUnderLoad(t *testing.T) {
	t.Parallel()
	server := startServer(t)
	config := idemredis.Config{Timeout: time.Minute, SessionTimeout: time.Minute} // however long the server needs
	calls := newTally()
	store := open(t, server.client(), config)
	stop := calls.load(t, store, open(t, server.client(), config))
	for range 5 {
		calls.progress(t, 300)
		server.Kill()
		server.start()
	}
	calls.progress(t, 300)
	stop()
	calls.check(t, store)
	require.Empty(t, calls.errs, "calls wait until the server is back")
}

// waitOn makes one more call while the server stands still: when it goes on, the deadlines of those before have surely passed, which are
// estimates of its time.
func waitOn(t *testing.T, store *idemredis.Store) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	_, err := store.Create(ctx, record(store, "after"))
	require.Error(t, err)
}

// TestServerStopped: requests are answered in time with 503 and when to try again, leave nothing behind, and are not
// carried out when the server goes on.
func TestServerStopped(t *testing.T) { // not parallel: it counts goroutines
	server := startServer(t)
	client := server.clientWith(slowToConnect)
	store, patient := openImpatient(t, client, idemredis.Config{Timeout: 300 * time.Millisecond}), open(t, server.client(), idemredis.Config{})
	guard, err := idem.New(store)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, guard.Close()) })
	protect, err := idemhttp.New(guard, func(*http.Request) (string, error) { return "charges", nil })
	require.NoError(t, err)
	handler := protect(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("the request was let through") }))

	goroutines := runtime.NumGoroutine()
	require.NoError(t, server.Signal(syscall.SIGSTOP))
	var running sync.WaitGroup
	for i := range 500 { // more than fit into the client's queue
		running.Go(func() {
			began := time.Now()
			if i%2 == 0 {
				_, err := store.Create(t.Context(), record(store, fmt.Sprint(i)))
				if !errors.Is(err, idemredis.ErrOutcomeUnknown) && !errors.Is(err, idem.ErrUnavailable) {
					t.Errorf("Create = %v, want an unknown outcome, or an unavailable store where nothing was sent", err)
				}
			} else {
				r := httptest.NewRequest(http.MethodPost, "/charges", nil)
				r.Header.Set("Idempotency-Key", fmt.Sprintf(`"%032d"`, i))
				w := httptest.NewRecorder()
				handler.ServeHTTP(w, r)
				if w.Code != http.StatusServiceUnavailable || w.Header().Get("Retry-After") == "" {
					t.Errorf("the request got %d, Retry-After %q, want 503 and when to try again", w.Code, w.Header().Get("Retry-After"))
				}
			}
			if took := time.Since(began); took > 20*time.Second {
				t.Errorf("a call took %s, want little more than 300ms", took)
			}
		})
	}
	running.Wait()
	require.Eventually(t, func() bool { return runtime.NumGoroutine() < goroutines+50 }, 10*time.Second, time.Millisecond, "calls leave goroutines behind")
	waitOn(t, store)
	require.NoError(t, server.Signal(syscall.SIGCONT))
	require.Eventually(t, func() bool {
		_, err := store.Create(t.Context(), record(store, "after"))
		return err == nil || errors.Is(err, idem.ErrConflict)
	}, time.Minute, 10*time.Millisecond)
	for rec, err := range patient.Scan(t.Context(), idem.Query{}) {
		require.NoError(t, err)
		require.Equal(t, "after", rec.Key.ID, "it was claimed for a caller that had given up")
	}
}
