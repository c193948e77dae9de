package proxy

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"path/filepath"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemhttp"
	"github.com/idembolt/idem/inbox"
)

var verifiedTLS = &tls.ConnectionState{VerifiedChains: [][]*x509.Certificate{nil}}

type uplink func(*http.Request) (*http.Response, error)

func (u uplink) RoundTrip(r *http.Request) (*http.Response, error) { return u(r) }

// bookings are the effects of a receiver: the payloads of each aggregate, in their order.
type bookings struct {
	mu          sync.Mutex
	byAggregate map[string]string
}

func (b *bookings) add(r *http.Request) (status int) {
	payload, err := io.ReadAll(r.Body)
	if err != nil {
		return http.StatusBadRequest
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.byAggregate[r.Header.Get("aggregateid")] += string(payload)
	return http.StatusOK
}

func (b *bookings) all() map[string]string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return maps.Clone(b.byAggregate)
}

// eventHandler does not deduplicate.
type eventHandler func(*http.Request) (status int)

func (h eventHandler) ServeHTTP(w http.ResponseWriter, r *http.Request) { w.WriteHeader(h(r)) }

// startReceiver protects a handler, and returns the link to it.
type startReceiver func(*testing.T, eventHandler) http.RoundTripper

func receiverGuard(t *testing.T) *idem.Guard {
	g, err := idem.Open(filepath.Join(t.TempDir(), "receiver.db"))
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, g.Close()) })
	return g
}

func startMiddleware(t *testing.T, handle eventHandler) http.RoundTripper {
	protect, err := idemhttp.New(receiverGuard(t), func(*http.Request) (string, error) { return "events", nil }, idemhttp.Webhook(nil))
	require.NoError(t, err)
	return serveOnPipes(t, protect(handle))
}

func startWebhookRoute(t *testing.T, handle eventHandler) http.RoundTripper {
	config := configure(t, "to http://service.test", "scope events", "route POST /events webhook=true")
	proxy, err := NewHandler(receiverGuard(t), config, slog.New(slog.DiscardHandler), idemhttp.ProxyTransport(serveOnPipes(t, handle)))
	require.NoError(t, err)
	return serveOnPipes(t, proxy)
}

// startInbox imitates https, because an inbox sends no header that distinguishes it from a portal.
func startInbox(t *testing.T, handle eventHandler) http.RoundTripper {
	in, err := inbox.New(receiverGuard(t), "events")
	require.NoError(t, err)
	server := serveOnPipes(t, eventHandler(func(r *http.Request) int {
		status := http.StatusServiceUnavailable
		_, err := in.Handle(context.WithoutCancel(r.Context()), r.Header.Get("id"), func(context.Context, *idem.Tx) error {
			answer := handle(r)
			if answer != http.StatusOK {
				status = answer
				return errors.New("not booked")
			}
			return nil
		})
		if err != nil {
			return status
		}
		return http.StatusOK
	}))
	return uplink(func(r *http.Request) (*http.Response, error) {
		resp, err := server.RoundTrip(r)
		if err == nil {
			resp.TLS = verifiedTLS
		}
		return resp, err
	})
}

// pipeListener has connections in memory, because a socket would stop simulated time.
type pipeListener chan net.Conn

func (pipeListener) Addr() net.Addr { return new(net.TCPAddr) }

func (l pipeListener) Accept() (net.Conn, error) {
	conn, open := <-l
	if !open {
		return nil, net.ErrClosed
	}
	return conn, nil
}

func (l pipeListener) Close() error {
	close(l)
	return nil
}

func serveOnPipes(t *testing.T, h http.Handler) *http.Transport {
	listener, server := make(pipeListener), &http.Server{Handler: h}
	go func() { _ = server.Serve(listener) }()
	t.Cleanup(func() { require.NoError(t, server.Close()) })
	return &http.Transport{DialContext: func(context.Context, string, string) (net.Conn, error) {
		near, far := net.Pipe()
		listener <- far
		return near, nil
	}}
}
