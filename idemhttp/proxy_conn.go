package idemhttp

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"mime"
	"net"
	"net/http"
	"net/http/httptrace"
	"slices"
	"sync"
	"sync/atomic"
)

// countingConn is a connection to the service that knows how many bytes were
// handed to it.
type countingConn struct {
	net.Conn
	written atomic.Int64
}

func (c *countingConn) Write(p []byte) (int, error) {
	c.written.Add(int64(len(p))) // before: some of them may be sent when it fails
	return c.Conn.Write(p)
}

// sending knows whether any byte of a request may have been sent, on whatever
// connections http.Transport has tried.
type sending struct {
	again  bool // the request changes nothing and may be sent more than once
	cancel context.CancelCauseFunc

	mu    sync.Mutex
	tries []try
	read  error // what ended the reading of the response, if it broke off
}

type try struct {
	conn   *countingConn // nil if it is of a kind we have not made
	before int64
}

type sendingKey struct{}

// errSentBefore ends a request that http.Transport is about to send once more.
var errSentBefore = errors.New("some of the request was sent, and it is not sent again")

// maxTries is how often a request is sent that changes nothing. Over HTTP/2
// http.Transport knows no end: a service that resets each stream gets thousands.
const maxTries = 3

// traceSent returns the request with a context that sentFrom asks later. end must be
// called when the exchange is over.
func traceSent(r *http.Request) (traced *http.Request, end func()) {
	ctx, cancel := context.WithCancelCause(r.Context())
	s := &sending{again: isSafe(r.Method) && exchangeOf(ctx) == nil, cancel: cancel}
	trace := &httptrace.ClientTrace{GotConn: func(info httptrace.GotConnInfo) { s.began(info.Conn) }}
	ctx = httptrace.WithClientTrace(context.WithValue(ctx, sendingKey{}, s), trace)
	return r.WithContext(ctx), func() { cancel(nil) }
}

// sentFrom returns what traceSent made.
func sentFrom(ctx context.Context) *sending { return ctx.Value(sendingKey{}).(*sending) }

func (s *sending) began(conn net.Conn) {
	if secure, ok := conn.(*tls.Conn); ok {
		conn = secure.NetConn()
	}
	t := try{}
	if counting, ok := conn.(*countingConn); ok {
		t = try{counting, counting.written.Load()}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.tries) >= maxTries || !s.again && slices.ContainsFunc(s.tries, try.sent) {
		s.cancel(errSentBefore)
	}
	s.tries = append(s.tries, t)
}

// sent reports whether something may have been sent since the try began.
func (t try) sent() bool { return t.conn == nil || t.conn.written.Load() > t.before }

// any reports whether something may have been sent by the time the request ended
// with err. After the end of a context http.Transport does not wait for what is
// being written.
func (s *sending) any(err error) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if errors.Is(err, errBrokenOff) || len(s.tries) > 0 && (errors.Is(err, context.Canceled) || isTimeout(err)) {
		return true
	}
	return slices.ContainsFunc(s.tries, try.sent)
}

// readError returns why the response of the service broke off, or nil if it did not.
func (s *sending) readError() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.read
}

// brokenOff is errBrokenOff, with the reason if it is known.
func (s *sending) brokenOff() error {
	if err := s.readError(); err != nil {
		return fmt.Errorf("%w: %w", errBrokenOff, err)
	}
	return errBrokenOff
}

// endedBody is the body of a request that is not read again once it has ended. http.Transport reads once more to check the
// length. By then the server may have closed the body to send the response, and the error would cut that response short.
type endedBody struct {
	io.ReadCloser
	ended bool
}

func (b *endedBody) Read(p []byte) (int, error) {
	if b.ended {
		return 0, io.EOF
	}
	n, err := b.ReadCloser.Read(p)
	b.ended = errors.Is(err, io.EOF)
	return n, err
}

// watchedBody is the body of a response that notes how its reading has ended.
type watchedBody struct {
	io.ReadCloser
	sending *sending
}

func (b *watchedBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if err != nil && err != io.EOF { //nolint:errorlint // io.EOF is returned as it is
		b.sending.mu.Lock()
		b.sending.read = err
		b.sending.mu.Unlock()
	}
	return n, err
}

// heldWriter is what httputil.ReverseProxy writes the response to a protected
// request to. ReverseProxy flushes every response without a length, which would
// make a stream of it, and stops at a client that is gone, which is no reason to
// lose the record.
type heldWriter struct{ http.ResponseWriter }

func (w *heldWriter) Write(p []byte) (int, error) {
	if _, err := w.ResponseWriter.Write(p); errors.Is(err, http.ErrBodyNotAllowed) {
		return 0, err
	}
	return len(p), nil
}

// FlushError flushes server-sent events only.
func (w *heldWriter) FlushError() error {
	if kind, _, _ := mime.ParseMediaType(w.Header().Get("Content-Type")); kind != "text/event-stream" {
		return nil
	}
	return http.NewResponseController(w.ResponseWriter).Flush()
}

// Hijack is for upgraded connections.
func (w *heldWriter) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	return http.NewResponseController(w.ResponseWriter).Hijack()
}
