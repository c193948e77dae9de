package faults

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httptrace"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.opentelemetry.io/contrib/instrumentation/net/http/httptrace/otelhttptrace"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"

	"github.com/idembolt/idem"
)

func TestReadBeforeRefusedConnectionReleasesKey(t *testing.T) {
	for _, version := range []int{1, 2} {
		for _, keys := range []int{1, 8} {
			t.Run(fmt.Sprintf("HTTP%d/%d keys", version, keys), func(t *testing.T) {
				var reading sync.WaitGroup
				prices := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					assert.Equal(t, version, r.ProtoMajor)
					reading.Done()
					reading.Wait() // until every key has a request in flight
					_, _ = io.WriteString(w, "1999")
				}))
				prices.Config.ErrorLog = quiet
				prices.EnableHTTP2 = version == 2
				prices.StartTLS()
				t.Cleanup(prices.Close)
				guard, client, dead := newGuard(t), prices.Client(), newPort(t)

				// The first round opens connections, and the second reuses them. A key that the
				// first has blocked would not run again.
				for range 2 {
					reading.Add(keys)
					var calls sync.WaitGroup
					for id := range keys {
						calls.Go(func() {
							err := do(t.Context(), guard, id, func(ctx context.Context) error {
								assert.NoError(t, fetch(ctx, client, http.MethodGet, prices.URL))
								return fetch(ctx, client, http.MethodPost, "https://"+dead.address)
							})
							assert.ErrorIs(t, err, syscall.ECONNREFUSED)
							assert.NotErrorIs(t, err, idem.ErrInterrupted)
						})
					}
					calls.Wait()
					if t.Failed() {
						return
					}
				}
			})
		}
	}
}

// TestOtherTracesGetTheirCalls also needs the guard's own trace: only that shows that the refused
// connection was a retry.
func TestOtherTracesGetTheirCalls(t *testing.T) {
	for _, place := range []string{"outside", "inside"} {
		t.Run(place, func(t *testing.T) {
			spans := tracetest.NewSpanRecorder()
			provider := sdktrace.NewTracerProvider(sdktrace.WithSpanProcessor(spans), sdktrace.WithSampler(sdktrace.AlwaysSample()))
			t.Cleanup(func() { require.NoError(t, provider.Shutdown(context.Background())) })
			var asked, obtained, wrote, answered atomic.Int32
			traced := func(ctx context.Context, here string) context.Context {
				if here != place {
					return ctx
				}
				ctx = httptrace.WithClientTrace(ctx, otelhttptrace.NewClientTrace(ctx, otelhttptrace.WithTracerProvider(provider)))
				return httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
					GetConn:              func(string) { asked.Add(1) },
					GotConn:              func(httptrace.GotConnInfo) { obtained.Add(1) },
					WroteHeaders:         func() { wrote.Add(1) },
					GotFirstResponseByte: func() { answered.Add(1) },
				})
			}
			s := newSite(t, deathAfter504)
			serveAPI(s)
			work := retryableHTTP(s, "http://"+s.front.address)
			s.broken.Store(true)

			err := do(traced(t.Context(), "outside"), newGuard(t), 17, func(ctx context.Context) error {
				return work(traced(ctx, "inside"))
			})

			assert.ErrorIs(t, err, idem.ErrInterrupted)
			assert.Equal(t, []int32{5, 1, 1, 1}, []int32{asked.Load(), obtained.Load(), wrote.Load(), answered.Load()})
			var started []string
			for _, span := range spans.Started() {
				started = append(started, span.Name())
			}
			assert.Subset(t, started, []string{"http.getconn", "http.connect", "http.send", "http.receive"})
		})
	}
}

func fetch(ctx context.Context, client *http.Client, method, target string) error {
	request, err := http.NewRequestWithContext(ctx, method, target, nil)
	if err != nil {
		return err
	}
	response, err := client.Do(request)
	if err != nil {
		return err
	}
	defer func() { _ = response.Body.Close() }()
	_, err = io.Copy(io.Discard, response.Body)
	return err
}
