package idem

import (
	"context"

	"github.com/idembolt/idem/internal/core/retry"
)

// RunGroup is Run for one function that does the work of several attempts, and returns a value and
// an error for each. Its context derives from ctx, which must be the one that began the attempts. It
// ends with any of them, and AttemptFrom finds none in it.
func (door) RunGroup[R any](ctx context.Context, group []*Attempt, fn func(context.Context) ([]R, []error)) (values []R, succeeded bool) {
	returned := false
	defer func() {
		if returned {
			return
		}
		v := recover()
		abortGroup(ctx, group, v)
		if v != nil {
			panic(v)
		}
	}()
	shared, cancel := groupContext(ctx, group)
	defer cancel(nil)
	values, errs := fn(shared)
	cutOff := shared.Err() != nil && ctx.Err() == nil // as by a lost lease, which only one attempt knows of
	succeeded = true
	for i, a := range group {
		if cutOff {
			errs[i] = Unknown(errs[i])
		}
		var end attemptEnd
		values[i], end = conclude(a, values[i], errs[i])
		a.end = &end
		succeeded = succeeded && !a.hasFailed()
	}
	returned = true
	return values, succeeded
}

// groupContext returns the context of a group's function, whose HTTP requests count for every attempt.
func groupContext(ctx context.Context, group []*Attempt) (context.Context, context.CancelCauseFunc) {
	ctx = context.WithValue(ctx, attemptContextKey{}, struct{}{}) // hides an enclosing attempt
	var requests *retry.Requests
	if group[0].requests != nil {
		ctx, requests = retry.WatchAttempt(ctx)
	}
	ctx, cancel := context.WithCancelCause(ctx)
	for _, a := range group {
		a.requests = requests
		a.ending.add(endable{ctx, cancel})
	}
	return ctx, cancel
}

// abortGroup is Attempt.abort for the attempts that have no outcome yet. It also stores the others.
func abortGroup(ctx context.Context, group []*Attempt, v any) {
	for _, a := range group {
		if a.end == nil {
			a.end = new(a.failed(nil, abortCause(v), OutcomeUnknown))
		}
	}
	Internal.Advance(ctx, group[0].guard, group, nil)
}
