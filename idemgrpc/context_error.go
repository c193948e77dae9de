package idemgrpc

import (
	"context"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// withContextError makes a status that reports an ended context match that context's error.
// It returns every other error unchanged.
func withContextError(err error) error {
	switch status.Code(err) {
	case codes.DeadlineExceeded:
		return &cutOffError{err, context.DeadlineExceeded}
	case codes.Canceled:
		return &cutOffError{err, context.Canceled}
	default:
		return err
	}
}

// cutOffError is err, except that it also matches reason.
type cutOffError struct{ err, reason error }

func (e *cutOffError) Error() string        { return e.err.Error() }
func (e *cutOffError) Unwrap() error        { return e.err }
func (e *cutOffError) Is(target error) bool { return target == e.reason }

// GRPCStatus preserves the message, which status.FromError would replace with the whole text of a wrapped error.
func (e *cutOffError) GRPCStatus() *status.Status { return status.Convert(e.err) }
