package schedule

import (
	"errors"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/core/rules"
	"github.com/idembolt/idem/internal/private"
)

// This file decides what an answer of the guard means for an item. Package batch and idemctl each
// add their own reasons and details.

// Predicted is the outcome of an item whose claim would take the given action on rec.
func Predicted[D any](action idem.Action, rec *idem.Record) Outcome[D] {
	switch {
	case action == idem.ActionReplay:
		return Outcome[D]{Status: Skipped, Expires: rec.ExpiresAt}
	case action == idem.ActionFail:
		return Outcome[D]{Status: Failed, Cause: Recorded, Expires: rec.ExpiresAt}
	case action == idem.ActionReject, action == idem.ActionReconcile:
		return Outcome[D]{Status: Interrupted, Expires: rec.ExpiresAt}
	case action == idem.ActionWait && rec.State == idem.Processing:
		return Outcome[D]{Status: Elsewhere}
	case action == idem.ActionWait:
		return Outcome[D]{Status: Waiting}
	case rec.State.Finished():
		return Outcome[D]{Status: Pending}
	}
	return Outcome[D]{Status: Pending, FailedAt: RepeatedFailure(rec)}
}

// Answered is the outcome of an item that the guard has answered with err instead of running it.
// It is Pending if the error would affect every item, so that the batch must stop.
func Answered[D any](err error) Outcome[D] {
	_, notDue := private.Waiting(err)
	switch {
	case err == nil:
		return Outcome[D]{Status: Skipped}
	case errors.Is(err, idem.ErrInterrupted):
		return Outcome[D]{Status: Interrupted}
	case notDue:
		return Outcome[D]{Status: Waiting}
	case errors.Is(err, idem.ErrFailed):
		return Outcome[D]{Status: Failed, Cause: Recorded}
	case errors.Is(err, idem.ErrMismatch):
		return Outcome[D]{Status: Failed, Cause: Changed}
	case errors.Is(err, idem.ErrCorrupt), errors.Is(err, idem.ErrHeldByCaller), errors.Is(err, rules.ErrOutwaited):
		return Outcome[D]{Status: Failed}
	case errors.Is(err, idem.ErrInProgress):
		return Outcome[D]{Status: Elsewhere}
	}
	return Outcome[D]{Status: Pending}
}

// Ended is the outcome of an attempt that ran, and whose call returned rec and err. The record
// decides, because the error may wrap that of another key. recorded is false if the store has not
// taken the outcome, so that the batch must stop.
func Ended[D any](rec *idem.Record, err error, rerunsInterrupted bool) (o Outcome[D], recorded bool) {
	if _, lost := err.(*idem.NotRecordedError); lost { //nolint:errorlint // only that of this call
		return Outcome[D]{Status: Interrupted, Cause: Ran}, false
	}
	o = Outcome[D]{Status: Failed, Cause: Ran, Expires: rec.ExpiresAt}
	switch {
	case rec.State == idem.Completed: // even if its result could not be stored
		o.Status = Completed
	case rec.State == idem.Failed:
	case rec.State == idem.Interrupted && !rec.Resume:
		if o.Status = Interrupted; rerunsInterrupted {
			o.Cause = Retryable
		}
	default:
		o = Outcome[D]{Status: Failed, Cause: Retryable}
	}
	return o, true
}
