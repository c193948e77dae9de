//go:build unix

package tests

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"github.com/idembolt/idem/idemtest"
	"github.com/idembolt/idem/idemtest/probe"
)

// TestProxyProbed holds a service that knows no keys to everything, with the proxy in front of it, which is killed and started
// again in between.
func TestProxyProbed(t *testing.T) {
	t.Parallel()
	var charges atomic.Int64
	var down atomic.Bool
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, err := io.Copy(io.Discard, r.Body); err != nil {
			return
		}
		if down.Load() {
			w.Header().Set("Retry-After", "1")
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		w.WriteHeader(http.StatusCreated)
		_, _ = fmt.Fprintf(w, `{"id":%d}`, charges.Add(1))
	}))
	t.Cleanup(service.Close)
	s := newShop(t)
	args := []string{"--scope", "shop", "--scope-header", "X-Tenant", "--listen", freeAddress(t)}
	f := s.proxy(service.URL, args...)
	idemtest.ExerciseHTTP(t, probe.Config{
		Request: probe.Request{
			URL:    f.url + "/charges",
			Header: http.Header{"X-Tenant": {"acme"}, "Content-Type": {"application/json"}},
			Body:   []byte(`{"amount":5}`),
		},
		Effects:     func(context.Context) (int64, error) { return charges.Load(), nil },
		OtherBody:   []byte(`{"amount":6}`),
		OtherTenant: http.Header{"X-Tenant": {"globex"}},
		Outage: func(_ context.Context, now bool) error {
			down.Store(now)
			return nil
		},
		Restart: func(context.Context) error {
			f.kill(t)
			f = s.proxy(service.URL, args...)
			return nil
		},
	})
}
