package records

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/job/runlog"
	"github.com/idembolt/idem/internal/inspect/selector"
	"github.com/idembolt/idem/internal/inspect/shown"
	"github.com/idembolt/idem/internal/inspect/summary"
)

func (f *Filter) names(state shown.State) bool { return slices.Contains(f.States, string(state)) }

// HintRetryable points to the failures that --state failed omits, because the next call retries them.
func (r *Reader) HintRetryable(ctx context.Context, f *Filter) error {
	if r.app.Flags.Quiet || !f.names(shown.Failed) || f.names(shown.Retryable) {
		return nil
	}
	failures, err := r.retryableFailures(ctx, *f)
	var sum int64
	for _, n := range failures {
		sum += n
	}
	if both := *f; sum > 0 {
		both.States = append(slices.Clone(f.States), string(shown.Retryable))
		r.app.Note("The state retryable has %s, which the next call runs again. To list all failures: %s",
			app.Plural(int(sum), "more failure"), r.app.Hint("ls "+both.String()))
	}
	return err
}

// retryableFailures counts them by scope, under the other conditions of f.
func (r *Reader) retryableFailures(ctx context.Context, f Filter) (map[string]int64, error) {
	own, failures := *r, make(map[string]int64)
	f.States = shown.Names(shown.Retryable)
	own.Select(&f)
	count := func(e *Entry) bool {
		if summary.RetryableFailure(&e.Record, e.State) {
			failures[e.Key.Scope]++
		}
		return false
	}
	for _, err := range own.Entries(ctx, idem.Query{OmitValues: true}, count) {
		return nil, err
	}
	return failures, nil
}

// HintReleased points to the failures that left no record, if f asks for failures. Only the history of a file counts them.
func (r *Reader) HintReleased(ctx context.Context, f *Filter) error {
	asks := f.names(shown.Failed) || f.names(shown.Retryable) || f.Error != ""
	if r.app.Flags.Quiet || !asks || !HasFile(&r.Info) {
		return nil
	}
	var released map[string]int64
	err := r.With(ctx, func(s app.Store) error { released = r.releasedCalls(ctx, s, f); return nil })
	if len(released) == 0 {
		return err
	}
	kept, err := r.retryableFailures(ctx, Filter{Selector: selector.Selector{Scope: f.Scope, Since: f.Since}})
	var sum int64
	for scope, n := range released {
		sum += max(0, n-kept[scope])
	}
	if err == nil && sum > 0 {
		r.app.Note("The history also counts %s whose error no record holds: %s\nA plain error releases its key. idem.WithKeepFailure keeps it for ls.",
			app.Plural(int(sum), "failed call"), r.app.Hint("doctor"))
	}
	return err
}

// releasedCalls counts them in the scopes and hours of f. It omits the scopes of commands, which keep their failures.
func (r *Reader) releasedCalls(ctx context.Context, s app.Store, f *Filter) map[string]int64 {
	history, _ := s.History(ctx) // the list is complete without it
	released, since := make(map[string]int64), r.Offset().Cutoff(f.Since).Ago(r.Now())
	for _, hour := range history {
		for scope, counts := range hour.Scopes {
			if n := counts.Events[idem.EventReleased]; n > 0 && f.CoversScope(scope) && (f.Since.IsZero() || hour.Hour.Add(time.Hour).After(since)) {
				released[scope] += int64(n)
			}
		}
	}
	maps.DeleteFunc(released, func(scope string, _ int64) bool {
		for first := range s.Scan(ctx, idem.Query{Prefix: scope + "/", OmitValues: true}) {
			return first.Kind == runlog.Kind
		}
		return false
	})
	return released
}
