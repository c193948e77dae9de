package retry

import (
	"context"
	"net"
	"net/http/httptrace"
	"net/url"
	"slices"
	"sync"
)

// Requests is what net/http has reported about the requests of one piece of work. A client returns
// only its last error, which says nothing about an earlier try that the server has processed.
//
// net/http does not tell which request an event belongs to, and under HTTP/2 it can repeat or omit
// the request for a connection. Every doubt therefore counts as a request that was sent.
//
// It is safe for concurrent use.
type Requests struct {
	ctx   context.Context //nolint:containedctx // that of the work
	outer *Requests       // of the enclosing attempt, or nil
	trace httptrace.ClientTrace

	mu      sync.Mutex
	seen    seen
	foreign map[event]int // events of inner attempts that are about to reach this trace
}

// seen sums up the events of a trace.
type seen struct {
	asked, connected, unanswered int

	addresses []string // each host and port that a connection was asked for, in order
	reached   int      // how many of those were asked for before the last connection
	waiting   string   // the last address, unless a connection has followed
	anywhere  bool     // a connection came unasked, so its address is unknown
	leftOpen  bool     // a request was unanswered at a Reset
}

// event is one call of a hook.
type event struct {
	kind    eventKind
	address string
}

type eventKind int

const (
	askedForConnection eventKind = iota
	gotConnection
	gotAnswer
)

type innermostKey struct{}

// Watch returns a context whose HTTP requests the result sees. The traces of ctx still get their
// calls.
func Watch(ctx context.Context) (context.Context, *Requests) {
	r := &Requests{ctx: ctx}
	r.trace = httptrace.ClientTrace{
		GetConn:              func(address string) { r.note(event{askedForConnection, address}) },
		GotConn:              func(httptrace.GotConnInfo) { r.note(event{kind: gotConnection}) },
		GotFirstResponseByte: func() { r.note(event{kind: gotAnswer}) },
	}
	return httptrace.WithClientTrace(ctx, &r.trace), r
}

// WatchAttempt is Watch for an attempt, whose own record accounts for its requests. It hides them
// from the enclosing attempts.
func WatchAttempt(ctx context.Context) (context.Context, *Requests) {
	ctx, r := Watch(ctx)
	r.outer, _ = ctx.Value(innermostKey{}).(*Requests)
	return context.WithValue(ctx, innermostKey{}, r), r
}

// note handles an event. httptrace calls the enclosing traces next, and a program's own may lie
// between them, so the outer attempt cannot be bypassed. It is told to ignore the event instead.
func (r *Requests) note(e event) {
	if r.outer != nil {
		r.outer.ignore(e)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	switch pending := r.foreign[e]; pending {
	case 0:
		r.seen.add(e)
	case 1:
		delete(r.foreign, e)
	default:
		r.foreign[e] = pending - 1
	}
}

func (r *Requests) ignore(e event) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.foreign == nil {
		r.foreign = map[event]int{}
	}
	r.foreign[e]++
}

// maxAddresses bounds the memory of a long attempt, such as a crawler.
const maxAddresses = 256

func (s *seen) add(e event) {
	switch e.kind {
	case askedForConnection:
		s.asked++
		s.waiting = e.address
		if len(s.addresses) < maxAddresses && !slices.Contains(s.addresses, e.address) {
			s.addresses = append(s.addresses, e.address)
		}
	case gotConnection:
		s.connected++
		s.unanswered++
		s.reached, s.waiting = len(s.addresses), ""
		s.anywhere = s.anywhere || s.connected > s.asked || s.reached == maxAddresses
	case gotAnswer:
		s.unanswered = max(0, s.unanswered-1) // its request may precede Reset
	}
}

// Reset forgets the requests so far, because their outcome has been recorded. One that is still
// unanswered may belong to other work, so the attempt can no longer count as unconnected.
func (r *Requests) Reset() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.seen = seen{leftOpen: r.seen.leftOpen || r.seen.unanswered > 0}
}

func (r *Requests) snapshot() seen {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.seen // addresses is only appended to
}

// NeverConnected reports whether the work has asked for a connection, and obtained none at all.
func (r *Requests) NeverConnected() bool { return r.snapshot().neverConnected() }

func (s seen) neverConnected() bool { return s.asked > 0 && s.unconnected() }

func (s seen) unconnected() bool { return s.connected == 0 && !s.leftOpen }

// Unsent reports whether the trace confirms that the failed request has not left.
func (r *Requests) Unsent(failed *url.Error) bool {
	s := r.snapshot()
	switch cause := rootCause(failed); {
	case s.neverConnected() && slices.Contains(s.addresses, addressOf(failed.URL)): // or it may be untraced
		return !search{unconnected: true}.finds(failed)
	case r.ctx.Err() != nil: // the cause may be that of the context, and so of another request
		return false
	case isTokenRefusal(cause):
		return !s.mayHaveSent(failed)
	default:
		return s.unconnected() && (isMalformedURL(failed) || isBadURL(cause)) // otherwise a redirect may have led there
	}
}

// BrokenExchange is the function of that name, except that it accepts no proof which an earlier
// request puts in doubt.
func (r *Requests) BrokenExchange(err error, skip func(error) bool) bool {
	return search{skip: skip, seen: r.snapshot()}.finds(err)
}

// mayHaveSent reports whether a failure to connect, or to fetch a token, may follow a try that the
// server has processed. failed is the error of the request, or nil.
func (s seen) mayHaveSent(failed *url.Error) bool {
	return s.unanswered > 0 || s.hasReached(s.waiting) || // the address of a proxy is not in the URL
		failed != nil && s.hasReached(addressOf(failed.URL))
}

func (s seen) hasReached(address string) bool {
	return s.anywhere || slices.Contains(s.addresses[:s.reached], address)
}

// addressOf returns the host and port of a URL, as net/http reports them.
func addressOf(rawURL string) string {
	u, err := url.Parse(rawURL)
	switch {
	case err != nil:
		return ""
	case u.Port() != "":
		return u.Host
	case u.Scheme == "https":
		return net.JoinHostPort(u.Hostname(), "443")
	}
	return net.JoinHostPort(u.Hostname(), "80")
}
