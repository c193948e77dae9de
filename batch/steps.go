package batch

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/core/rules"
	"github.com/idembolt/idem/internal/platform/dirty"
	"github.com/idembolt/idem/internal/private"
	"github.com/idembolt/idem/internal/schedule"
)

// This file has the two steps that a worker alternates between: begin and work.

// begin records the worker's last successes and claims its next items, in one commit of a file.
func (b *batch[T, R]) begin(ctx context.Context, successes, next []*attempt[T, R]) (recorded, begun []outcome[R]) {
	calls := make([]private.Next, len(next))
	for i, a := range next {
		calls[i] = private.Next{Call: a.Item.call, New: a.New, Retry: a.Number > 1, Admit: b.admit}
		if a.Awaited {
			calls[i].Admit = b.admitAwaited
		}
		if b.label != nil {
			calls[i].Label = func() string { return b.label(a.Item.item) }
		}
	}
	return b.advance(ctx, successes, calls)
}

// advance is idem.Internal.Advance in terms of outcomes.
func (b *batch[T, R]) advance(ctx context.Context, ended []*attempt[T, R], next []private.Next) (recorded, begun []outcome[R]) {
	claims := make([]*idem.Attempt, len(ended))
	for i, a := range ended {
		claims[i] = a.Detail.claim
	}
	var finished, answers []private.Answer
	err := b.protect(func() error {
		finished, answers = idem.Internal.Advance(ctx, b.guard, claims, next)
		return nil
	})
	if err != nil {
		return aborted[R](len(ended), err), make([]outcome[R], len(next))
	}
	recorded, begun = make([]outcome[R], len(ended)), make([]outcome[R], len(next))
	for i := range finished {
		recorded[i] = b.ended(&finished[i], &ended[i].Detail)
	}
	for i, answer := range answers {
		if answer.Attempt != nil {
			begun[i] = outcome[R]{Status: schedule.Claimed, Detail: detail[R]{claim: answer.Attempt}}
		} else {
			begun[i] = b.answered(answer.Err)
			begun[i].Expires = answer.Record.ExpiresAt
		}
	}
	return recorded, begun
}

// work calls the function for the claimed items. It leaves successes for the worker's next begin,
// unless OnItem is waiting for them: that must not run under a claim whose item has not started.
func (b *batch[T, R]) work(ctx context.Context, claimed []*attempt[T, R]) []outcome[R] {
	for _, a := range claimed {
		a.Start()
	}
	run, succeeded := b.runItem, false
	if b.groupFn != nil {
		run = b.runGroup
	}
	if err := b.protect(func() error { succeeded = run(ctx, claimed); return nil }); err != nil {
		return aborted[R](len(claimed), err)
	}
	if !succeeded || b.onItem != nil {
		recorded, _ := b.advance(ctx, claimed, nil)
		return recorded
	}
	unrecorded := make([]outcome[R], len(claimed))
	for i, a := range claimed {
		unrecorded[i] = outcome[R]{Status: schedule.Unrecorded, Cause: schedule.Ran, Detail: a.Detail}
	}
	return unrecorded
}

// runItem calls the function of Run for the only claimed item, and reports whether it has succeeded.
func (b *batch[T, R]) runItem(_ context.Context, claimed []*attempt[T, R]) (succeeded bool) {
	a := claimed[0]
	a.Detail.value, succeeded = idem.Internal.Run(a.Detail.claim, func(ctx context.Context, _ *idem.Attempt) (R, error) {
		mark := b.files.mark()
		idem.Internal.BeforeSteps(a.Detail.claim, func() error { return b.flush(mark) })
		value, err := b.fn(ctx, a.Item.item)
		errs := []error{b.giveUp(a, err)}
		b.review(claimed, errs, mark)
		return value, errs[0]
	})
	return succeeded
}

// review follows one call of the function. It flushes the files of the successes and begins the
// pauses, and replaces the errors that this changes.
func (b *batch[T, R]) review(claimed []*attempt[T, R], errs []error, mark dirty.Count) {
	var lost error
	if slices.Contains(errs, nil) {
		b.pauses.succeeded()
		lost = b.flush(mark)
	}
	for i, a := range claimed {
		errs[i] = cmp.Or(errs[i], idem.Unknown(lost))
		pause := pauseOf(errs[i])
		if pause == nil || a.Detail.claim.Outcome(errs[i]) != idem.OutcomeNothing {
			continue
		}
		a.Detail.paused, errs[i] = true, &rules.Pause{Err: errs[i]}
		if err := b.pauses.add(pause); err != nil {
			b.stop(err)
		}
	}
}

// flush makes the files of a function or of its step durable, or else stops the batch.
func (b *batch[T, R]) flush(mark dirty.Count) error {
	lost := b.files.flush(mark)
	if lost != nil {
		b.stop(lost)
	}
	return lost
}

// giveUp applies GiveUpAfter to the error of an item.
func (b *batch[T, R]) giveUp(a *attempt[T, R], err error) error {
	if err == nil || b.giveUpAfter == 0 || a.WillRetry || idem.Internal.HasSteps(a.Detail.claim) {
		return err
	}
	failures := 0 // of the calls in a row, including this one
	prev := idem.Internal.Previous(a.Detail.claim)
	if prev != nil && prev.Failures != nil && !prev.State.Finished() && (prev.Resume || b.terms.RerunsInterrupted) { // not reconciled
		failures = prev.Failures.Count
	}
	if a.Number == 1 {
		failures++
	}
	_, marked := errors.AsType[rules.Mark](err)
	if failures >= b.giveUpAfter && !marked && a.Detail.claim.Outcome(err) == idem.OutcomeNothing {
		return idem.Permanent(err)
	}
	return err
}

// admit keeps an item from being claimed after a stop, or when its period no longer allows it.
func (b *batch[T, R]) admit(context.Context) error {
	if err := cmp.Or(b.starting.Err(), b.period.Admit(b.starting)); err != nil {
		return &rules.Refusal{Err: err}
	}
	return nil
}

// admitAwaited is admit for an item that the batch has found in progress elsewhere.
func (b *batch[T, R]) admitAwaited(ctx context.Context) error {
	if b.period != nil && b.period.Period.Ended() {
		return rules.ErrOutwaited
	}
	return b.admit(ctx)
}

// ended is the outcome of an attempt that the guard has finished.
func (b *batch[T, R]) ended(answer *private.Answer, ran *detail[R]) outcome[R] {
	o, recorded := schedule.Ended[detail[R]](answer.Record, answer.Err, b.terms.RerunsInterrupted)
	if !recorded {
		b.stop(answer.Err)
	}
	if ran.paused && o.Status == schedule.Failed { // otherwise it has lost its lease, or was not recorded
		return outcome[R]{Status: schedule.Paused}
	}
	if o.Detail.value = ran.value; o.Status != schedule.Completed {
		o.Detail.err = answer.Err
	}
	return o
}

// aborted returns the outcomes of n attempts that a panic has ended.
func aborted[R any](n int, err error) []outcome[R] {
	return slices.Repeat([]outcome[R]{{Status: schedule.Interrupted, Cause: schedule.Ran, Detail: detail[R]{err: err}}}, n)
}

// answered is the outcome of an item that the guard has answered with err instead of running it.
func (b *batch[T, R]) answered(err error) outcome[R] {
	o := schedule.Answered[detail[R]](err)
	if o.Detail.err = err; o.Status == schedule.Pending && !errors.Is(err, errOnlyAsking) {
		b.stop(err)
	}
	return o
}
