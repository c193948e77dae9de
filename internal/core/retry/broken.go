package retry

import (
	"io"
	"net"
	"net/url"
	"reflect"
	"slices"
	"syscall"
)

// This file recognizes the errors of an exchange that ended before its answer was complete, so
// that the other side may have done the work.

// BrokenExchange reports whether err, or an error within it, is a reset or closed connection, a
// truncated answer, a command that was cut short, or a client's error that does not prove that
// nothing was sent. It does not look at or into an error that satisfies skip.
func BrokenExchange(err error, skip func(error) bool) bool { return search{skip: skip}.finds(err) }

// DisregardBroken returns an error in which BrokenExchange finds nothing. Its text and what it matches are
// those of err.
func DisregardBroken(err error) error { return &disregarded{err} }

type disregarded struct{ error }

func (e *disregarded) Unwrap() error { return e.error }

// DisregardEOF returns an error in which an io.EOF outside a network error is no broken exchange.
// It is for the error of a handler, where that is usually the end of an empty request.
func DisregardEOF(err error) error { return &ofHandler{error: err} }

// DisregardInternal is DisregardEOF for an RPC handler, which also reports its own failures with
// the status INTERNAL. That status alone is then no broken exchange either.
func DisregardInternal(err error) error { return &ofHandler{error: err, rpc: true} }

type ofHandler struct {
	error
	rpc bool
}

func (e *ofHandler) Unwrap() error { return e.error }

// search is what is known about the work, and what the errors that enclose an error have shown.
type search struct {
	skip        func(error) bool // or nil
	seen        seen             // zero without a trace
	unconnected bool             // the trace proves for every request that it was not sent

	request         *url.Error // the innermost, or nil
	needsProof      bool       // a client has failed, so only a proof that nothing was sent clears it
	ignoresEOF      bool
	ignoresInternal bool
}

//nolint:errorlint // one link at a time
func (s search) finds(err error) bool {
	_, ignored := err.(*disregarded)
	switch {
	case err == nil:
		return s.needsProof
	case ignored, s.skip != nil && s.skip(err), isMalformedURL(err), isRefusedStream(err):
		return false
	case isConnectFailure(err):
		return s.seen.mayHaveSent(s.request)
	case isTokenRefusal(err):
		return s.request != nil && s.seen.mayHaveSent(s.request)
	case err == io.EOF && !s.ignoresEOF, isCut(err), isCutCommand(err), isAbortedHTTP2(err):
		return true
	}
	switch e := err.(type) {
	case *ofHandler:
		s.ignoresEOF, s.ignoresInternal = true, s.ignoresInternal || e.rpc
	case *url.Error: // net/http returns it for every failed request
		s.request, s.needsProof, s.ignoresEOF = e, !s.unconnected, false
	case net.Error:
		if op, ok := e.(*net.OpError); ok && (op.Op == "read" || op.Op == "write") {
			return true
		}
		s.ignoresEOF = false
	}
	if st := statusOf(err); st.leavesOpen() && (st.code != codeInternal || !s.ignoresInternal) {
		s.needsProof = true
	}
	switch e := err.(type) {
	case interface{ Unwrap() error }:
		return s.finds(e.Unwrap())
	case interface{ Unwrap() []error }:
		return slices.ContainsFunc(e.Unwrap(), s.finds)
	}
	return s.needsProof
}

var cuts = append([]error{io.ErrUnexpectedEOF, syscall.ECONNRESET, syscall.ECONNABORTED, syscall.EPIPE}, systemCuts...)

// isCut is errors.Is for each of cuts, without unwrapping.
//
//nolint:errorlint // one link at a time
func isCut(err error) bool {
	matcher, hasIs := err.(interface{ Is(error) bool })
	return slices.ContainsFunc(cuts, func(cut error) bool { return err == cut || hasIs && matcher.Is(cut) })
}

// refusedStream is the code with which an HTTP/2 server guarantees that it has not processed a
// request. See section 8.7 of RFC 9113.
const refusedStream = 7

func isRefusedStream(err error) bool {
	return isStreamError(err) && field(err, "Code").Uint() == refusedStream
}

func isStreamError(err error) bool {
	return field(err, "Code").CanUint() && field(err, "StreamID").CanUint()
}

// isAbortedHTTP2 recognizes the StreamError and GoAwayError of golang.org/x/net/http2, and the
// unexported copies of these types in net/http. A request gets a GoAwayError only if the server
// accepted it, and then closed the connection.
func isAbortedHTTP2(err error) bool {
	return isStreamError(err) || field(err, "LastStreamID").CanUint() && field(err, "ErrCode").CanUint()
}

// field returns a field that the struct of err declares itself, or the zero Value.
func field(err error, name string) reflect.Value {
	if v := reflect.Indirect(reflect.ValueOf(err)); v.Kind() == reflect.Struct {
		if f, ok := v.Type().FieldByName(name); ok && len(f.Index) == 1 {
			return v.Field(f.Index[0])
		}
	}
	return reflect.Value{}
}
