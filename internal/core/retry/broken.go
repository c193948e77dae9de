package retry

import (
	"io"
	"reflect"
	"slices"
	"syscall"
)

// This file recognizes the errors of an exchange that ended before its answer was complete, so
// that the other side may have done the work.
//
// It does not import net, which would link every program against the C library. It recognizes the
// errors of net and net/http by their methods and exported fields, and never by their text.

// NetError has the methods of net.Error.
type NetError interface {
	error
	Timeout() bool
	Temporary() bool
}

// BrokenExchange reports whether err, or an error within it, is a reset or closed connection, a
// truncated answer, a command that a signal ended, or a client's error that does not prove that
// nothing was sent. It does not look at or into an error that satisfies skip.
func BrokenExchange(err error, skip func(error) bool) bool { return search{skip: skip}.finds(err) }

// DisregardBroken returns an error in which BrokenExchange finds nothing. Its text and what it matches are
// those of err.
func DisregardBroken(err error) error { return &disregarded{err} }

type disregarded struct{ error }

func (e *disregarded) Unwrap() error { return e.error }

// DisregardInternal returns an error in which the status INTERNAL alone is no broken exchange. It
// is for the error of an RPC handler, which reports its own failures with that code.
func DisregardInternal(err error) error { return &internalDisregarded{err} }

type internalDisregarded struct{ error }

func (e *internalDisregarded) Unwrap() error { return e.error }

// search is what the errors that enclose an error have shown.
type search struct {
	skip            func(error) bool
	inNetError      bool
	needsProof      bool // a client has failed, so only a proof that nothing was sent clears it
	ignoresInternal bool
}

//nolint:errorlint // one link at a time
func (s search) finds(err error) bool {
	if err == nil {
		return s.needsProof
	}
	if _, ignored := err.(*disregarded); ignored || s.skip(err) || provesUnsent(err) {
		return false
	}
	switch err.(type) {
	case *internalDisregarded:
		s.ignoresInternal = true
	case NetError:
		if op := operation(err); op == "read" || op == "write" {
			return true
		}
		s.inNetError = true
	}
	// Outside a network error, io.EOF is the ordinary end of any input.
	if s.inNetError && err == io.EOF || isCut(err) || isKilled(err) || isAbortedHTTP2(err) {
		return true
	}
	if st := statusOf(err); isRequestError(err) || st.leavesOpen() && (st.code != codeInternal || !s.ignoresInternal) {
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

// operation returns the Op of a *net.OpError or a *url.Error, and otherwise "".
func operation(err error) string {
	if op := field(err, "Op"); op.Kind() == reflect.String {
		return op.String()
	}
	return ""
}

var cuts = append([]error{io.ErrUnexpectedEOF, syscall.ECONNRESET, syscall.ECONNABORTED, syscall.EPIPE}, systemCuts...)

// isCut is errors.Is for each of cuts, without unwrapping.
//
//nolint:errorlint // one link at a time
func isCut(err error) bool {
	matcher, hasIs := err.(interface{ Is(error) bool })
	return slices.ContainsFunc(cuts, func(cut error) bool { return err == cut || hasIs && matcher.Is(cut) })
}

// isKilled recognizes the *exec.ExitError of a command that a signal ended.
func isKilled(err error) bool {
	exit, ok := err.(interface{ ExitCode() int }) //nolint:errorlint // one link at a time
	return ok && exit.ExitCode() < 0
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
