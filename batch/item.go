package batch

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/core/rules"
	"github.com/idembolt/idem/internal/private"
	"github.com/idembolt/idem/internal/schedule"
	"github.com/idembolt/idem/internal/schedule/ledger"
	"github.com/idembolt/idem/internal/schedule/periodic"
)

// batch is one call of Run or RunGroups.
type batch[T, R any] struct {
	settings
	guard   *idem.Guard
	scope   string
	id      func(T) string
	fn      func(context.Context, T) (R, error) // nil under RunGroups
	groupFn func(context.Context, []T) ([]Result[R], error)
	label   func(T) string // or nil
	terms   private.Terms
	ledger  *ledger.Ledger
	files   *files         // nil in a dry run
	period  *periodic.Call // nil unless the batch runs items in a calendar period

	starting context.Context // ends when no further item may start
	stop     context.CancelCauseFunc
	panicked atomic.Pointer[panicError] // the first
	pauses   pauses

	mu         sync.Mutex
	report     func(Item[T, R]) error // nil without OnItem, and after its error
	order      *order[T, R]
	tally      schedule.Tally
	firstErr   error // of an item
	mayRecover bool  // an item is not done, and has no permanent failure
	fault      error // of report, which counts even if the batch had stopped before
}

// detail is what a batch adds to the outcome of an item.
type detail[R any] struct {
	value  R
	err    error
	claim  *idem.Attempt // until the outcome is recorded
	paused bool
}

type (
	attempt[T, R any] = schedule.Attempt[entry[T], detail[R]]
	outcome[R any]    = schedule.Outcome[detail[R]]
)

func (b *batch[T, R]) key(id string) idem.Key { return idem.Key{Scope: b.scope, ID: id} }

// indexed returns the expiry of an item's record if the ledger's index shows that the item is done.
func (b *batch[T, R]) indexed(e entry[T]) (time.Time, bool) {
	return b.ledger.Completed(e.listed(), func() (idem.Fingerprint, error) { return e.fingerprint() })
}

// predict returns what the item's claim would do about its record, which it reads if that is nil.
func (b *batch[T, R]) predict(ctx context.Context, e entry[T], read *idem.Record) (action idem.Action, rec idem.Record, err error) {
	err = b.protect(func() (err error) {
		action, rec, err = e.call.Predict(ctx, read)
		return err
	})
	return action, rec, err
}

// skips reports whether an item with the given record is done.
func (b *batch[T, R]) skips(ctx context.Context, e entry[T], rec *idem.Record) (bool, error) {
	if e.call == nil {
		return false, nil
	}
	action, _, _ := b.predict(ctx, e, rec) // after an error, the item is not done
	return action == idem.ActionReplay, nil
}

// lookUp decides without a claim what it can about an item, so that skipping it decodes no result and
// takes no worker.
func (b *batch[T, R]) lookUp(e entry[T]) (outcome[R], error) {
	switch {
	case errors.Is(e.invalid, rules.ErrMisuse):
		return outcome[R]{}, e.invalid
	case errors.Is(e.invalid, idem.ErrMismatch):
		return outcome[R]{Status: schedule.Failed, Cause: schedule.SharedID, Detail: detail[R]{err: e.invalid}}, nil
	case e.invalid != nil:
		return outcome[R]{Status: schedule.Failed, Cause: schedule.InvalidID, Detail: detail[R]{err: e.invalid}}, nil
	}
	if expires, done := b.indexed(e); done {
		return outcome[R]{Status: schedule.Skipped, Expires: expires}, nil
	}
	action, rec, err := b.predict(b.starting, e, nil)
	if err != nil {
		return b.answered(err), nil
	}
	o := schedule.Predicted[detail[R]](action, &rec)
	adopts := b.terms.RerunOnChange && rec.Imported() && rec.Fingerprint.IsZero() && !b.DryRun
	switch {
	case o.Status == schedule.Skipped && !adopts:
		b.ledger.Skipped(e.listed())
	case action == idem.ActionRun && rec.Version == 0:
		o.Cause = schedule.NotStarted
	case o.Status == schedule.Pending, o.Status == schedule.Elsewhere:
	case b.DryRun:
		o.Detail.err = b.predictedError(o.Status, &rec)
	case b.GroupSize > 1 && action != idem.ActionReconcile: // it would take a place in a group
		return b.ask(e), nil
	default: // the claim decides, and returns the error
		return outcome[R]{}, nil
	}
	return o, nil
}

var errOnlyAsking = &rules.Refusal{Err: errors.New("the item has yet to join a group")}

// ask returns the guard's answer for an item, which is Pending if the guard would claim it.
func (b *batch[T, R]) ask(e entry[T]) outcome[R] {
	_, answers := b.advance(b.starting, nil, []private.Next{{Call: e.call, Admit: func(context.Context) error { return errOnlyAsking }}})
	return answers[0]
}

// predictedError returns the error with which the guard would answer an item that is not done.
func (b *batch[T, R]) predictedError(status schedule.Status, rec *idem.Record) error {
	switch status {
	case schedule.Waiting:
		wait := private.RetryAt(rec, b.terms.Backoff).Sub(idem.StoreNow(b.guard.Store()))
		return &idem.InProgressError{Record: *rec, RetryAfter: wait}
	case schedule.Failed:
		return &idem.FailedError{Record: *rec}
	default:
		return &idem.InterruptedError{Record: *rec}
	}
}
