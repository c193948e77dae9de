package idemhttp

import (
	"context"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"time"
)

// ProxyOption configures the handler that NewProxy returns. The last one wins.
type ProxyOption func(*proxyConfig)

type proxyConfig struct {
	transport *http.Transport // nil: the default
	logger    *slog.Logger    // nil: none
	modify    func(*http.Response) error
	answer    func(http.ResponseWriter, *http.Request, *Problem, error)
}

// ProxyTransport sets how the service is reached: certificates, time limits, a proxy.
// A copy of it is used, whose connections are watched, so that it is known whether any
// of a request may have been sent. Over connections of DialTLSContext that cannot be
// known, and every failure leaves the outcome unknown. The default has time limits of
// 10 seconds for connecting and keeps idle connections for a second.
func ProxyTransport(t *http.Transport) ProxyOption { return func(c *proxyConfig) { c.transport = t } }

// ProxyLogger writes a line, in the form of Logger, for each request that the service
// could not be sent, did not answer in time, or whose response broke off, protected or
// not. The default is none.
func ProxyLogger(l *slog.Logger) ProxyOption { return func(c *proxyConfig) { c.logger = l } }

// ProxyErrorHandler writes the answer where the service gave none. The problem says
// what is known, the error why. What becomes of the key is decided already and does not
// depend on what f writes; Retry-After and Cache-Control are set. It may be called
// concurrently. By default the problem is written as the middleware around writes its
// own.
func ProxyErrorHandler(f func(w http.ResponseWriter, r *http.Request, p *Problem, err error)) ProxyOption {
	return func(c *proxyConfig) { c.answer = f }
}

// ProxyModifyResponse has f change each response of the service before it is used, as
// httputil.ReverseProxy does. If f returns an error the response is not used and the
// outcome is unknown. A later ProxyModifyResponse replaces f.
func ProxyModifyResponse(f func(*http.Response) error) ProxyOption {
	return func(c *proxyConfig) { c.modify = f }
}

const schemeH2C = "h2c"

// idleTime is how long a connection to the service is kept for another request. A
// service that closes idle connections does so without a word, and a request that
// was sent at that moment would end with an unknown outcome. None is known that
// waits less than two seconds.
const idleTime = time.Second

// newProxyTransport returns a transport whose connections count what is sent.
func newProxyTransport(t *http.Transport, target *url.URL) *http.Transport {
	if t == nil {
		dialer := &net.Dialer{Timeout: 10 * time.Second, KeepAlive: 30 * time.Second}
		t = &http.Transport{
			DialContext:           dialer.DialContext,
			TLSHandshakeTimeout:   10 * time.Second,
			ExpectContinueTimeout: time.Second,
			IdleConnTimeout:       idleTime,
			MaxIdleConnsPerHost:   256, // all go to one host
			DisableCompression:    true,
			ForceAttemptHTTP2:     true,
		}
	} else {
		t = t.Clone()
	}
	dial := t.DialContext
	if dial == nil {
		dial = new(net.Dialer).DialContext
	}
	t.DialContext = func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return &countingConn{Conn: conn}, nil
	}
	if target.Scheme == schemeH2C {
		t.Protocols = new(http.Protocols)
		t.Protocols.SetUnencryptedHTTP2(true)
	}
	return t
}
