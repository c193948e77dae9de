package idemhttp

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"slices"
	"strings"

	"github.com/idembolt/idem"
)

// NewProxy returns a handler that forwards every request to the service at
// target, which has a scheme of http, https or h2c and a host. Behind a middleware of
// this package it makes that service idempotent, whatever it is written in:
//
//	protect, err := idemhttp.New(guard, scope)
//	…
//	mux.Handle("/", protect(idemhttp.NewProxy(target)))
//
// It knows what no status can tell. If the request could not be sent, it answers
// 502 and the key is free again. If the connection broke after any of it was sent,
// or the answer did not come in time, it answers 502 or 504 and the outcome is
// unknown, as after a crash.
//
// Host, path, query and headers reach the service as they came, the key included;
// the address of the client is added to X-Forwarded-For, and X-Forwarded-Host and
// X-Forwarded-Proto are set unless they are there. A header that the client
// names in Connection, so that proxies drop it, is forwarded all the same unless it
// belongs to the connection: the key, or what the request is compared by, must not be
// lost between the record and the service. An https service is spoken to over HTTP/2
// if it knows that, one of scheme h2c over HTTP/2 without TLS, one of scheme http over
// HTTP/1.1; all without the proxy that the environment may name. Upgraded connections
// and streams pass through.
//
// Behind the middleware only server-sent events are streamed. Any other response of up
// to MaxResponse is held back until it is complete, also one whose length the service
// does not announce, and can be repeated then. One without a length over HTTP/1.0 ends
// with its connection: if the service dies in the middle nobody can tell.
func NewProxy(target *url.URL, opts ...ProxyOption) http.Handler {
	c := proxyConfig{answer: func(w http.ResponseWriter, r *http.Request, p *Problem, _ error) { writeProblem(w, r, p) }}
	for _, o := range opts {
		o(&c)
	}
	return &proxy{proxyConfig: c, reverse: httputil.ReverseProxy{
		Transport:      newProxyTransport(c.transport, target),
		Rewrite:        func(r *httputil.ProxyRequest) { rewrite(r, target) },
		ModifyResponse: c.modifyResponse,
		ErrorHandler:   c.answerError,
		ErrorLog:       log.New(io.Discard, "", 0), // what it says there is in the line that the logger gets
	}}
}

var errBrokenOff = errors.New("the response was truncated")

type proxy struct {
	proxyConfig
	reverse httputil.ReverseProxy
}

func rewrite(r *httputil.ProxyRequest, target *url.URL) {
	r.SetURL(target)
	if target.Scheme == schemeH2C {
		r.Out.URL.Scheme = "http"
	}
	r.Out.Host = r.In.Host
	if target.RawQuery == "" {
		r.Out.URL.RawQuery = r.In.URL.RawQuery // also what does not parse
	}
	keepNamedHeaders(r.Out.Header, r.In.Header)
	r.Out.Header["X-Forwarded-For"] = r.In.Header["X-Forwarded-For"]
	r.SetXForwarded()
	for _, name := range []string{"Forwarded", "X-Forwarded-Host", "X-Forwarded-Proto"} {
		if values, sent := r.In.Header[name]; sent { // who stands in front of us knows better
			r.Out.Header[name] = values
		}
	}
	if x := exchangeOf(r.In.Context()); x != nil {
		if x.body.unreadable != nil {
			_, _ = x.body.unreadable.Read(nil) // panics, so that the body is not forwarded as empty
		}
		if r.Out.Body == nil && x.body.size > 0 && mayHaveBody(r.In) { // ReverseProxy drops a body whose ContentLength is 0
			r.Out.Body = r.In.Body
		}
		r.Out.Header.Del("Expect") // the body is here
		if isSafe(r.Out.Method) {  // http.Transport resends a GET unless it has a body that cannot be rewound
			if r.Out.GetBody = nil; r.Out.Body == nil {
				r.Out.Body, r.Out.TransferEncoding = io.NopCloser(strings.NewReader("")), []string{"identity"}
			}
		}
	} else if r.Out.Body != nil {
		r.Out.Body = &endedBody{ReadCloser: r.Out.Body}
	}
	// By these names http.Transport sends a request a second time when the
	// connection broke after the first. It knows only the canonical spelling.
	for name, plain := range map[string]string{"Idempotency-Key": "idempotency-key", "X-Idempotency-Key": "x-idempotency-key"} {
		if values, ok := r.Out.Header[name]; ok {
			delete(r.Out.Header, name)
			r.Out.Header[plain] = values
		}
	}
}

// keepNamedHeaders puts back what httputil.ReverseProxy has dropped because the client
// named it in Connection, unless it is of the connection or made anew.
func keepNamedHeaders(out, in http.Header) {
	dropped := []string{
		"Connection", "Keep-Alive", "Proxy-Connection", "Proxy-Authenticate", "Proxy-Authorization", "Te", "Trailer",
		"Transfer-Encoding", "Upgrade", "Forwarded", "X-Forwarded-For", "X-Forwarded-Host", "X-Forwarded-Proto",
	}
	for _, line := range in["Connection"] {
		for name := range strings.SplitSeq(line, ",") {
			name = http.CanonicalHeaderKey(strings.TrimSpace(name))
			if values, sent := in[name]; sent && !slices.Contains(dropped, name) {
				out[name] = slices.Clone(values)
			}
		}
	}
}

func (p *proxy) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	r, end := traceSent(r)
	defer end()
	x := exchangeOf(r.Context())
	defer func() {
		// ReverseProxy can only abort when the service breaks off its response.
		// What was held back can still be replaced.
		v := recover()
		switch {
		case v == nil:
		case v != http.ErrAbortHandler:
			panic(v)
		case x != nil && x.rec.restart():
			p.answerError(x.rec, r, sentFrom(r.Context()).brokenOff())
		default:
			if err := sentFrom(r.Context()).readError(); err != nil {
				p.log(r, http.StatusBadGateway, "response-broken", err)
			}
			panic(v)
		}
	}()
	if x == nil {
		p.reverse.ServeHTTP(w, r)
		return
	}
	if r.Context().Value(http.ServerContextKey) == nil {
		// Without it ReverseProxy takes a response that broke off for a whole one.
		r = r.WithContext(context.WithValue(r.Context(), http.ServerContextKey, &http.Server{}))
	}
	p.reverse.ServeHTTP(&heldWriter{w}, r)
}

// modifyResponse has the body watched, so that a service that breaks off is told from
// a client that does.
func (c *proxyConfig) modifyResponse(res *http.Response) error {
	if c.modify != nil {
		if err := c.modify(res); err != nil {
			return modifyError{err}
		}
	}
	if res.StatusCode != http.StatusSwitchingProtocols { // whose body is the connection
		res.Body = &watchedBody{res.Body, sentFrom(res.Request.Context())}
	}
	return nil
}

// answerError answers a request that got no response, and says what that means. The
// error is not wrapped: it must not be classified by its kind again.
func (c *proxyConfig) answerError(w http.ResponseWriter, r *http.Request, err error) {
	failed := fmt.Errorf("forward the request: %v", err)
	x, p := exchangeOf(r.Context()), unreachableProblem()
	if sentFrom(r.Context()).any(err) {
		failed = idem.Unknown(failed)
		p = brokenProblem(isTimeout(err), x != nil && !x.m.failsClosed)
	}
	Fail(r.Context(), failed)
	c.log(r, p.Status, p.Code(), err)
	p.setHeader(w.Header())
	c.answer(w, r, p, err)
}

// writeProblem answers in the form of the middleware around, if there is one.
func writeProblem(w http.ResponseWriter, r *http.Request, p *Problem) {
	if x := exchangeOf(r.Context()); x != nil {
		x.m.writeProblem(w, r, p)
		return
	}
	p.WriteTo(w)
}

// log writes the line of an exchange that the service has broken. One that ends because
// its client has gone, as an unprotected one does, is nothing to report.
func (c *proxyConfig) log(r *http.Request, status int, reason string, err error) {
	route, key := r.Pattern, idem.Key{}
	if x := exchangeOf(r.Context()); x != nil {
		route, key = x.route, x.key
	} else if cause := context.Cause(r.Context()); cause != nil && !errors.Is(cause, errSentBefore) {
		return
	}
	logRefusal(c.logger, r, route, key, status, reason, upstreamCause(err))
}

// errMalformed stands for errors that quote what the service has sent.
var errMalformed = errors.New("the response is malformed")

// modifyError is what the function of ProxyModifyResponse has returned.
type modifyError struct{ error }

func (e modifyError) Unwrap() error { return e.error }

// upstreamCause is an error of the exchange with the service as it can be logged.
func upstreamCause(err error) error {
	var network net.Error
	var own modifyError
	for _, known := range []error{io.EOF, io.ErrUnexpectedEOF, context.Canceled, context.DeadlineExceeded, errSentBefore, errBrokenOff} {
		if errors.Is(err, known) {
			return err
		}
	}
	if errors.As(err, &network) || errors.As(err, &own) {
		return err
	}
	return errMalformed
}

func isTimeout(err error) bool {
	var network net.Error
	return errors.Is(err, context.DeadlineExceeded) || errors.As(err, &network) && network.Timeout()
}
