package idemconnect

import (
	"context"

	"connectrpc.com/connect/v2"
)

// withContextError makes a code that reports an ended context match that context's error, which idem.Classify takes for an
// unknown outcome. Connect's errors do not match it if the server noticed the deadline first, or if the context has a cause.
// Every other error is returned unchanged.
func withContextError(err error) error {
	switch connect.CodeOf(err) {
	case connect.CodeDeadlineExceeded:
		return alsoMatching(err, context.DeadlineExceeded)
	case connect.CodeCanceled:
		return alsoMatching(err, context.Canceled)
	default:
		return err
	}
}

// alsoMatching returns an error like err that also matches reason. A *connect.Error keeps its type, which interceptors assert.
func alsoMatching(err, reason error) error {
	original, ok := err.(*connect.Error) //nolint:errorlint // another interceptor's wrapper must be kept
	if !ok {
		return &cutOffError{err.Error(), err, reason}
	}
	matching := connect.NewError(original.Code(), original.Message()).WithCause(&cutOffError{original.Message(), original, reason})
	for _, detail := range original.Details() {
		matching = matching.WithDetail(detail)
	}
	if original.IsRemote() {
		return matching.WithRemote()
	}
	return matching
}

// cutOffError wraps err and also matches reason. It is a net.Error, so that a guard disregards the mark of a context's cause
// within it.
type cutOffError struct {
	message     string
	err, reason error
}

func (e *cutOffError) Error() string        { return e.message }
func (e *cutOffError) Unwrap() error        { return e.err }
func (e *cutOffError) Is(target error) bool { return target == e.reason }
func (e *cutOffError) Timeout() bool        { return e.Is(context.DeadlineExceeded) }
func (e *cutOffError) Temporary() bool      { return e.Timeout() }
