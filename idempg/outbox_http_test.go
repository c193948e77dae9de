package idempg_test

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemhttp"
	"github.com/idembolt/idem/internal/testkit/needs"
	"github.com/idembolt/idem/outbox"
)

// TestOutboxOverHTTP relays events with idemhttp.Publisher through an outage that begins with a
// lost answer. Every event must have one effect, in the order of its aggregate.
func TestOutboxOverHTTP(t *testing.T) {
	needs.Time(t)
	o := freshOutbox(t)
	want := map[string][]string{}
	for n := range 10 {
		for _, aggregate := range []string{"a", "b", "c"} {
			e := event(aggregate, n)
			appendEvents(t, o, e)
			want[aggregate] = append(want[aggregate], string(e.Payload))
		}
	}

	guard, err := idem.Open(filepath.Join(t.TempDir(), "receiver.db"))
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, guard.Close()) })
	scope := func(*http.Request) (string, error) { return "events", nil }
	once, err := idemhttp.New(guard, scope, idemhttp.Webhook(nil))
	require.NoError(t, err)
	var mu sync.Mutex
	effects := map[string][]string{}
	receiver := once(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		payload, err := io.ReadAll(r.Body)
		assert.NoError(t, err)
		aggregate := r.Header.Get("Aggregateid")
		mu.Lock()
		defer mu.Unlock()
		effects[aggregate] = append(effects[aggregate], string(payload))
	}))
	server := httptest.NewUnstartedServer(withOutage(receiver))
	// On a reused connection, net/http would resend the request and hide the failure.
	server.Config.SetKeepAlivesEnabled(false)
	server.Start()
	t.Cleanup(server.Close)

	// The receiver has a remote name, because no captive portal answers on loopback.
	link := &http.Transport{DialContext: func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, server.Listener.Addr().String())
	}}
	publish, err := idemhttp.Publisher(idemhttp.PublisherConfig{URL: "http://receiver.test", Transport: link})
	require.NoError(t, err)
	// A single failure that counted against an event would park it.
	stop := startRelay(t, o, publish, outbox.WithMaxAttempts(1), outbox.WithBackoff(10*time.Millisecond, 100*time.Millisecond))
	drained(t, o)
	stop()

	mu.Lock()
	defer mu.Unlock()
	require.Equal(t, want, effects)
	require.Equal(t, outbox.Stats{Published: 30}, stats(t, o))
}

// withOutage fails five consecutive requests, each in a different way. It counts requests instead
// of time, so that a slow machine misses none of the failures.
func withOutage(receiver http.Handler) http.HandlerFunc {
	var requests atomic.Int32
	return func(w http.ResponseWriter, r *http.Request) {
		switch requests.Add(1) {
		case 5: // The event takes effect, but its answer is lost.
			receiver.ServeHTTP(httptest.NewRecorder(), r)
			panic(http.ErrAbortHandler)
		case 6: // The request is lost.
			panic(http.ErrAbortHandler)
		case 7: // A captive portal answers.
			w.WriteHeader(http.StatusOK)
		case 8:
			http.Redirect(w, r, "/login", http.StatusFound)
		case 9:
			w.WriteHeader(http.StatusServiceUnavailable)
		default:
			receiver.ServeHTTP(w, r)
		}
	}
}

// During an outage, a new publisher sends only its first events. These must vary between runs.
func TestShortRunsVaryTheOrderOfFailingAggregates(t *testing.T) {
	const aggregates = 40
	o := freshOutbox(t)
	for n := range aggregates {
		appendEvents(t, o, event(fmt.Sprintf("%02d", n), 0))
	}
	offered := make(chan string, aggregates)
	stop := startRelay(t, o, func(_ context.Context, e outbox.Event) error {
		offered <- e.AggregateID
		return outbox.Unavailable(io.EOF)
	}, outbox.WithWorkers(1), outbox.WithBackoff(time.Hour, time.Hour))
	defer stop()
	var first []string
	for range aggregates / 2 {
		first = append(first, <-offered)
	}
	require.Greater(t, slices.Max(first), "21") // chance fails this once in 300 million runs
}
