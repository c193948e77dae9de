package batch

import (
	"cmp"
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

// batch is one call of Run.
type batch[T, R any] struct {
	settings
	guard  *idem.Guard
	scope  string
	fn     func(context.Context, T) (R, error)
	label  func(T) string // or nil
	terms  rules.Terms[idem.Fingerprint]
	ledger *ledger.Ledger
	period *periodic.Call // nil unless the batch runs items in a calendar period

	starting context.Context // ends when no further item may start
	stop     context.CancelCauseFunc
	panicked atomic.Pointer[panicError] // the first

	mu       sync.Mutex
	report   func(Item[T, R]) error // nil without OnItem, and after its error
	tally    schedule.Tally
	firstErr error // of an item
	fault    error // of report, which counts even if the batch had stopped before
}

// detail is what a batch adds to the outcome of an item.
type detail[R any] struct {
	value R
	err   error
}

func (b *batch[T, R]) key(id string) idem.Key { return idem.Key{Scope: b.scope, ID: id} }

// indexed returns the expiry of an item's record if the ledger's index shows that the item is done.
func (b *batch[T, R]) indexed(e entry[T]) (time.Time, bool) {
	return b.ledger.Completed(e.listed(), func() (idem.Fingerprint, error) { return e.fp, e.invalid })
}

func (b *batch[T, R]) isIndexed(e entry[T]) bool {
	_, done := b.indexed(e)
	return done
}

// predict returns what the item's claim would do about its record, which it reads if that is nil.
func (b *batch[T, R]) predict(ctx context.Context, e entry[T], read *idem.Record) (action idem.Action, rec idem.Record, err error) {
	err = b.protect(func() (err error) {
		action, rec, err = b.guard.Predict(ctx, b.key(e.id), e.item, b.options(private.Rules{Read: read})...)
		return err
	})
	return action, rec, err
}

// skips reports whether an item with the given record is done.
func (b *batch[T, R]) skips(ctx context.Context, e entry[T], rec *idem.Record) (bool, error) {
	action, _, _ := b.predict(ctx, e, rec) // after an error, the item is not done
	return action == idem.ActionReplay, nil
}

// lookUp decides without a claim what it can about an item, so that skipping it decodes no result and
// takes no worker.
func (b *batch[T, R]) lookUp(e entry[T]) (o schedule.Outcome[detail[R]], _ error) {
	if errors.Is(e.invalid, rules.ErrMisuse) {
		return o, e.invalid
	}
	if e.invalid != nil {
		o.Status, o.Invalid, o.Detail.err = schedule.Failed, true, e.invalid
		o.Changed = errors.Is(e.invalid, idem.ErrMismatch)
		o.HeldBack = !o.Changed
		return o, nil
	}
	if expires, done := b.indexed(e); done {
		o.Status, o.Expires = schedule.Skipped, expires
		return o, nil
	}
	action, rec, err := b.predict(b.starting, e, nil)
	adopts := b.terms.RerunOnChange && rec.Imported() && rec.Fingerprint.IsZero() && !b.DryRun
	switch {
	case err != nil:
		return b.rejected(err), nil
	case action == idem.ActionReplay && !adopts:
		b.ledger.Skipped(e.listed())
		o.Status, o.Expires = schedule.Skipped, rec.ExpiresAt
	case action == idem.ActionWait && rec.State == idem.Processing:
		o.Status = schedule.Elsewhere
	case action.Retries() && !rec.State.Finished():
		o.FailedAt = schedule.RepeatedFailure(&rec)
	case !b.DryRun: // the claim decides, and returns the error of a stored failure
	case action == idem.ActionWait:
		wait := private.RetryAt(&rec, b.terms.Backoff).Sub(idem.StoreNow(b.guard.Store()))
		o = b.rejected(&idem.InProgressError{Record: rec, RetryAfter: wait})
	case action == idem.ActionFail:
		o = b.rejected(&idem.FailedError{Record: rec})
	case action == idem.ActionReject, action == idem.ActionReconcile:
		o = b.rejected(&idem.InterruptedError{Record: rec})
	}
	return o, nil
}

// attempt calls the guard for an item.
func (b *batch[T, R]) attempt(ctx context.Context, a schedule.Attempt[entry[T]]) schedule.Outcome[detail[R]] {
	var (
		res      idem.Result[R]
		ran      bool
		failures int // of the calls in a row that have failed, if this attempt does
		deferred schedule.Deferred[detail[R]]
	)
	ended := func(rec idem.Record, err error) schedule.Outcome[detail[R]] {
		o := b.ended(&rec, err)
		o.Detail.value = res.Value
		return o
	}
	opts := b.options(private.Rules{
		Retry: a.Number > 1,
		Admit: func(ctx context.Context) error {
			if a.Awaited && b.outwaited() {
				return rules.ErrOutwaited
			}
			return b.admit(ctx)
		},
		Carry:    a.Carry,
		Defer:    func(s rules.Success) { deferred.Success = s },
		Recorded: func(rec idem.Record, err error) { deferred.Finish(ended(rec, err)) },
		Replacing: func(rec idem.Record) {
			if failures = 0; rec.Failures != nil && !rec.State.Finished() {
				failures = rec.Failures.Count
			}
		},
	})
	work := func(ctx context.Context, at *idem.Attempt) (R, error) {
		if ran = true; a.Number == 1 {
			failures++
		}
		a.Begin()
		value, err := b.fn(ctx, a.Item.item)
		if err != nil && b.giveUpAfter > 0 && failures >= b.giveUpAfter && !a.WillRetry && at.Outcome(err) == idem.OutcomeNothing {
			err = idem.Permanent(err)
		}
		return value, err
	}
	err := b.protect(func() (err error) {
		if b.label != nil {
			opts = append(opts, idem.WithLabel(b.label(a.Item.item)))
		}
		res, err = idem.Do(ctx, b.guard, b.key(a.Item.id), a.Item.item, work, opts...)
		return err
	})
	if !ran {
		o := b.rejected(err)
		o.Expires = res.Record.ExpiresAt
		return o
	}
	if deferred.Success != nil {
		return schedule.Outcome[detail[R]]{Deferred: &deferred}
	}
	return ended(res.Record, err)
}

// flush writes a success that no claim has carried.
func (b *batch[T, R]) flush(s rules.Success) {
	_ = b.protect(func() error { s.Flush(); return nil }) // Run continues the panic of an observer
}

// admit keeps an item from being claimed after a stop, or when its period no longer allows it.
func (b *batch[T, R]) admit(context.Context) error {
	if err := cmp.Or(b.starting.Err(), b.period.Admit(b.starting)); err != nil {
		return &rules.Refusal{Err: err}
	}
	return nil
}

// ended is the outcome of an attempt that ran, and has left rec. The record decides, because the
// error may wrap that of another key.
func (b *batch[T, R]) ended(rec *idem.Record, err error) schedule.Outcome[detail[R]] {
	o := schedule.Outcome[detail[R]]{Status: schedule.Failed, Ran: true, Detail: detail[R]{err: err}}
	_, notRecorded := err.(*idem.NotRecordedError) //nolint:errorlint // only that of this call
	_, panicked := err.(*panicError)               //nolint:errorlint // likewise
	switch {
	case notRecorded, panicked:
		o.Status = schedule.Interrupted
		b.stop(err)
	case rec.State == idem.Completed: // even if its result could not be stored
		o.Status, o.Expires, o.Detail.err = schedule.Completed, rec.ExpiresAt, nil
	case rec.State == idem.Interrupted && !rec.Resume:
		o.Status, o.Retryable = schedule.Interrupted, b.terms.RerunsInterrupted
	default:
		o.Retryable = rec.State != idem.Failed
	}
	return o
}

// rejected is the outcome of an item that the guard has answered with err instead of running it. An
// error that would affect every item stops the batch.
func (b *batch[T, R]) rejected(err error) schedule.Outcome[detail[R]] {
	o := schedule.Outcome[detail[R]]{Status: schedule.Failed, Detail: detail[R]{err: err}}
	_, notDue := private.Waiting(err)
	switch {
	case err == nil, errors.Is(err, idem.ErrValueNotKept), errors.Is(err, idem.ErrUndecodable): // Item.Result reports those
		o.Status, o.Detail.err = schedule.Skipped, nil
	case errors.Is(err, idem.ErrInterrupted):
		o.Status = schedule.Interrupted
	case notDue:
		o.Status = schedule.Waiting
	case errors.Is(err, idem.ErrFailed):
		o.Recorded = true
	case errors.Is(err, idem.ErrMismatch):
		o.Changed = true
	case errors.Is(err, idem.ErrCorrupt), errors.Is(err, idem.ErrHeldByCaller), errors.Is(err, rules.ErrOutwaited):
	case errors.Is(err, idem.ErrInProgress):
		o.Status = schedule.Elsewhere
	default:
		o.Status = schedule.Pending
		b.stop(err)
	}
	return o
}
