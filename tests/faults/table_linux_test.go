package faults

import (
	"errors"
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// phase is the point of a call at which a fault strikes.
type phase int

const (
	dialing    phase = iota // before the effect: no connection is accepted
	firstBytes              // before the effect: the first bytes in either direction are lost
	answering               // after the effect: the server's next bytes are lost
	responding              // after the effect: the HTTP handler misbehaves
)

type fault struct {
	name    string
	phase   phase
	reset   bool   // the connection ends with RST instead of FIN
	keep    int    // how many of the lost bytes still arrive
	garbage string // what arrives instead of the lost bytes
	timeout bool   // the server is silent until the client's time is up
	cause   error  // the server is silent until the client's context is cancelled with this cause
	inBody  bool   // the status 200 arrives before the fault
	respond func(*site, http.ResponseWriter)

	impatient bool   // with timeout: the caller's time is up before the dialer's
	expired   bool   // the client's token has expired
	badURL    string // what replaces "http://" in the server's URL
}

func (f fault) stalls() bool { return f.timeout || f.cause != nil }

var errSibling = errors.New("card declined")

var faults = []fault{
	{name: "refused", phase: dialing},
	{name: "dial timeout", phase: dialing, timeout: true},

	{name: "closed at first", phase: firstBytes},
	{name: "reset at first", phase: firstBytes, reset: true},
	{name: "deadline at first", phase: firstBytes, timeout: true},
	{name: "failed sibling at first", phase: firstBytes, cause: &idem.FailedError{}},

	{name: "closed", phase: answering},
	{name: "reset", phase: answering, reset: true},
	{name: "cut answer", phase: answering, keep: 2},
	{name: "garbled answer", phase: answering, garbage: "out of memory\r\n"},
	{name: "deadline", phase: answering, timeout: true},
	{name: "plain sibling", phase: answering, cause: errSibling},
	{name: "retryable sibling", phase: answering, cause: idem.Retryable(errSibling)},
	{name: "failed sibling", phase: answering, cause: &idem.FailedError{}},

	{name: "aborted handler", phase: responding, respond: abort},
	{name: "status 504", phase: responding, respond: gatewayTimeout},
	{name: "redirect to a dead port", phase: responding, respond: redirectToDeadPort},
	{name: "cut body", phase: responding, respond: cutBody, inBody: true},
	{name: "deadline in the body", phase: responding, respond: stallBody, inBody: true, timeout: true},
	{name: "retryable sibling in the body", phase: responding, respond: stallBody, inBody: true, cause: idem.Retryable(errSibling)},
	{name: "permanent sibling in the body", phase: responding, respond: stallBody, inBody: true, cause: idem.Permanent(errSibling)},
}

// outcome is what one guarded call reports.
type outcome string

const (
	completed   outcome = "completed"
	failed      outcome = "failed"
	released    outcome = "released"
	interrupted outcome = "interrupted"
)

type client struct {
	name string
	// start starts the server of a site, and returns a function that makes the guarded call, always under the same key.
	start func(*testing.T, *site) func() outcome
	// meets selects the faults that can happen to this client.
	meets func(fault) bool
	// retries selects the faults after which the client knows that it has sent no request.
	retries func(fault) bool
	// timed means that the client's deadline is a real timer, which may expire before the effect on a busy machine.
	timed bool
	// statusOnly means that the client does not read the body.
	statusOnly bool
}

func all(fault) bool            { return true }
func none(fault) bool           { return false }
func refused(f fault) bool      { return f.phase == dialing && !f.timeout }
func whileDialing(f fault) bool { return f.phase == dialing }
func afterDialing(f fault) bool { return f.phase > dialing }
func beforeEffect(f fault) bool { return f.phase < answering }
func afterEffect(f fault) bool  { return f.phase >= answering }
func anyProtocol(f fault) bool  { return f.phase != responding }

// unbroken selects the faults that prevent a TLS connection without a reset or a close.
func unbroken(f fault) bool { return whileDialing(f) || beforeEffect(f) && f.timeout }

// ofCommand omits causes, which need a context.
func ofCommand(f fault) bool { return f.cause == nil }

// evident selects the faults that idem recognizes in an unmarked error of net/http. The others look
// like an answer, a refused connection or the function's own error, and need idemhttp.Send.
func evident(f fault) bool {
	return f.cause == nil && (anyProtocol(f) || f.inBody || f.name == "aborted handler")
}

func evidentAfterEffect(f fault) bool { return evident(f) && afterEffect(f) }

func TestNoEffectHappensTwice(t *testing.T) {
	needs.Markdown(t)
	for _, c := range []client{
		{name: "HTTP1", start: overHTTP{scheme: "http"}.start, meets: all, retries: whileDialing},
		{name: "HTTP1 reused", start: overHTTP{scheme: "http", reused: true}.start, meets: afterDialing, retries: none},
		{name: "HTTP2", start: overHTTP{scheme: "https"}.start, meets: all, retries: beforeEffect},
		{name: "HTTP2 reused", start: overHTTP{scheme: "https", reused: true}.start, meets: afterEffect, retries: none},
		// Without Send, a connection that breaks in the TLS handshake counts like a lost answer.
		{name: "plain HTTP1", start: overHTTP{scheme: "http", plain: true}.start, meets: evident, retries: whileDialing},
		{name: "plain HTTP1 reused", start: overHTTP{scheme: "http", plain: true, reused: true}.start, meets: evidentAfterEffect, retries: none},
		{name: "plain HTTP2", start: overHTTP{scheme: "https", plain: true}.start, meets: evident, retries: unbroken},
		{name: "plain HTTP2 reused", start: overHTTP{scheme: "https", plain: true, reused: true}.start, meets: evidentAfterEffect, retries: none},
		{name: "guide HTTP", start: guide{scheme: "http"}.start, meets: all, retries: whileDialing, statusOnly: true},
		{name: "guide HTTPS", start: guide{scheme: "https"}.start, meets: all, retries: beforeEffect, statusOnly: true},
		{name: "guide HTTPS used", start: guide{scheme: "https", used: true}.start, meets: afterDialing, retries: beforeEffect, statusOnly: true},
		// A plain proxy receives the request even if the server is down.
		{name: "forward proxy", start: overHTTP{scheme: "http", proxy: serveProxy}.start, meets: all, retries: none},
		{name: "CONNECT proxy", start: overHTTP{scheme: "https", proxy: serveTunnel}.start, meets: all, retries: beforeEffect},
		{name: "gRPC", start: overGRPC{}.start, meets: anyProtocol, retries: beforeEffect},
		// gRPC reports a failed dial like a lost answer.
		{name: "plain gRPC", start: overGRPC{plain: true}.start, meets: anyProtocol, retries: none},
		{name: "SMTP", start: startSMTP, meets: anyProtocol, retries: beforeEffect},
	} {
		t.Run(c.name, c.crossWithFaults)
	}
	t.Run("pgx", func(t *testing.T) {
		client{start: newPostgres(t).start, meets: anyProtocol, retries: beforeEffect}.crossWithFaults(t)
	})
	t.Run("curl", func(t *testing.T) {
		client{start: newCurl(t).start, meets: ofCommand, retries: refused, timed: true}.crossWithFaults(t)
	})
}

func (c client) crossWithFaults(t *testing.T) {
	for _, f := range faults {
		if c.meets(f) {
			t.Run(f.name, func(t *testing.T) { c.check(t, f) })
		}
	}
}

// check makes one call that meets the fault, and repeats it twice on a healthy network.
func (c client) check(t *testing.T, f fault) {
	s := newSite(t, f)
	call := c.start(t, s)
	s.broken.Store(true)
	first := call()
	s.repair()
	got := []outcome{first, call(), call()}

	want := []outcome{interrupted, interrupted, interrupted}
	switch {
	case c.retries(f):
		want = []outcome{released, completed, completed}
		require.Equal(t, 1, s.effects(), "effects after %v", got)
	case c.statusOnly && f.inBody:
		want = []outcome{completed, completed, completed}
		require.Equal(t, 1, s.effects(), "effects after %v", got)
	case c.timed && f.timeout:
		require.LessOrEqual(t, s.effects(), 1, "effects after %v", got)
	case beforeEffect(f):
		require.Zero(t, s.effects(), "effects after %v", got)
	default:
		require.Equal(t, 1, s.effects(), "effects after %v", got)
	}
	require.Equal(t, want, got)
}
