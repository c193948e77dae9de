package idem

import (
	"context"
	"errors"
)

// Outcome is what a function's error says about the work.
type Outcome uint8

const (
	// OutcomeNothing: nothing happened, a repeat may run. The key is released.
	OutcomeNothing Outcome = iota + 1
	// OutcomePermanent: the work failed for good. The failure is stored.
	OutcomePermanent
	// OutcomeUnknown: nobody knows whether the work was done. The record is kept
	// as Interrupted.
	OutcomeUnknown
)

// Classifier turns a function's non-nil error into an outcome. Panics, lost leases and
// errors marked with Permanent, Unknown or Retryable have theirs and do not reach it.
type Classifier func(err error) Outcome

// Classify is the default Classifier: Permanent, Unknown and Retryable mean what they
// say, an ended context or a network timeout is unknown, and any other error means that
// nothing happened. Of a guarded call within the function a *FailedError is permanent,
// a *InterruptedError and a *NotRecordedError are unknown. Replace it with WithClassifier for functions whose
// plain errors leave the outcome open.
func Classify(err error) Outcome {
	if o, marked := markOf(err); marked {
		return o
	}
	switch {
	case errors.Is(err, ErrInterrupted), errors.Is(err, ErrNotRecorded):
		return OutcomeUnknown
	case errors.Is(err, ErrFailed):
		return OutcomePermanent
	case gaveUp(err):
		return OutcomeUnknown
	}
	return OutcomeNothing
}

// netError has the methods of net.Error. Importing package net would link every program against the C library.
type netError interface {
	error
	Timeout() bool
	Temporary() bool
}

// gaveUp reports whether somebody stopped waiting.
func gaveUp(err error) bool {
	var netErr netError
	return errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) ||
		errors.As(err, &netErr) && netErr.Timeout()
}

// outcomeOf is what the function's error means to the guard.
func (c *call) outcomeOf(err error) Outcome {
	o, marked := markOf(err)
	if marked {
		return o
	}
	o = c.classify(err)
	if (c.holds != nil || c.transactional()) && o == OutcomeUnknown && gaveUp(err) {
		return OutcomeNothing // the work is a transaction, which has not committed
	}
	return o
}

// Outcome returns what an error means if the function of the attempt returns it: by its
// mark, else by the guard's Classifier.
func (a *Attempt) Outcome(err error) Outcome { return a.call.outcomeOf(err) }

// Permanent marks err as a failure that a retry cannot change: a declined card,
// an invalid address. It is stored, together with the value returned beside it.
// This call and every repeat get a *FailedError. It matches the errors within err that the
// guard knows by a name, see WithError, and no others; errors.As finds none of them, so
// details such as a decline code belong in the value. Permanent(nil) is nil.
func Permanent(err error) error { return mark(err, OutcomePermanent) }

// Unknown marks err as an end whose outcome nobody knows: the request was sent
// and no answer came. Unknown(nil) is nil.
func Unknown(err error) error { return mark(err, OutcomeUnknown) }

// Retryable marks err as an end that left nothing open, so that a repeat runs, or goes on
// after the last finished step. It is for errors that would be taken for unknown, such as
// a timeout of a request that only reads. Retryable(nil) is nil.
func Retryable(err error) error { return mark(err, OutcomeNothing) }

// markOf returns the outermost mark of an error. What a function within has said about
// work of its own, of which another attempt does not know the end, is none.
func markOf(err error) (Outcome, bool) {
	var m interface {
		error
		mark() (Outcome, bool)
	}
	if errors.As(err, &m) {
		return m.mark()
	}
	return 0, false
}

func (e *markedError) mark() (Outcome, bool)      { return e.outcome, true }
func (e *InterruptedError) mark() (Outcome, bool) { return 0, false }
func (e *NotRecordedError) mark() (Outcome, bool) { return 0, false }

func mark(err error, o Outcome) error {
	if err == nil {
		return nil
	}
	return &markedError{err: err, outcome: o}
}

type markedError struct {
	err     error
	outcome Outcome
}

func (e *markedError) Error() string { return e.err.Error() }
func (e *markedError) Unwrap() error { return e.err }
