package idem

import (
	"context"
	"net/url"
	"slices"

	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/core/retry"
)

// This file corrects what an error suggests by what net/http has reported about the attempt's
// requests. Attempt.Outcome states the rules.

// watchRequests returns the function's context, with a trace if its error decides the outcome.
func (a *Attempt) watchRequests(ctx context.Context) context.Context {
	if a.call.isPlain() {
		ctx, a.requests = retry.WatchAttempt(ctx)
	}
	return ctx
}

// isPlain reports whether the call is an application's own: neither a transaction nor an adapter.
func (c *callTerms) isPlain() bool {
	_, builtin := kind.Lookup(c.kind)
	return c.mode == externalEffect && (!builtin || c.kind == kind.Func)
}

// tracedError is an error for which Classify returns the given outcome. It lets a Classifier that
// defers to Classify follow the trace, and any other keep its own answer.
type tracedError struct {
	err     error
	outcome Outcome
}

// Error returns the text of the function's error.
func (e *tracedError) Error() string { return e.err.Error() }

// Unwrap returns the function's error.
func (e *tracedError) Unwrap() error { return e.err }

// correctByRequests returns the outcome of err, which is o by the error alone.
func (a *Attempt) correctByRequests(err error, o Outcome) Outcome {
	if o == OutcomeUnknown {
		if a.isUnsent(err) {
			return a.call.classify(&tracedError{err, OutcomeNothing})
		}
		return o
	}
	doubted := !brokeOff(err) && a.requests.BrokenExchange(err, explainsItsCause)
	if doubted && a.call.classify(&tracedError{err, OutcomeUnknown}) == OutcomeUnknown {
		return OutcomeUnknown
	}
	return o
}

// isUnsent reports whether err is that of a request which has not left. Errors that are joined with
// it must be such errors too, or plain.
func (a *Attempt) isUnsent(err error) bool {
	switch e := err.(type) { //nolint:errorlint // one link at a time
	case marker:
		return false
	case *url.Error:
		return !a.hasOwnMark(e) && a.requests.Unsent(e)
	case interface{ Unwrap() error }:
		return a.isUnsent(e.Unwrap())
	case interface{ Unwrap() []error }:
		leavesOpen := func(part error) bool { return !a.isUnsent(part) && a.untracedOutcome(part) != OutcomeNothing }
		return slices.ContainsFunc(e.Unwrap(), a.isUnsent) && !slices.ContainsFunc(e.Unwrap(), leavesOpen)
	}
	return false
}
