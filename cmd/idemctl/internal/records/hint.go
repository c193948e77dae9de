package records

import (
	"context"
	"slices"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/internal/convention/period"
	"github.com/idembolt/idem/internal/human"
	"github.com/idembolt/idem/internal/inspect/shown"
)

func (f *Filter) names(state shown.State) bool { return slices.Contains(f.States, string(state)) }

// HintPeriodic points to the scopes of each --once-per, if they have records that f, which has found none, would select there. It reads
// only those scopes, up to the first match. An error only costs the hint.
func (r *Reader) HintPeriodic(ctx context.Context, f *Filter) {
	if r.app.Flags.Quiet || !f.OneScope() {
		return
	}
	own, periodic := *r, *f
	own.Page, own.Unsized, own.Details = 1, true, false
	periodic.Scope = period.Scope(f.Scope, "*")
	own.Select(&periodic)
	scopes := idem.Query{Prefix: period.Scope(f.Scope, ""), OmitValues: true}
	for _, err := range own.Entries(ctx, scopes, func(e *Entry) bool { return e.Damage == nil }) {
		if err == nil {
			r.app.Note("%s matches nothing, but %s does: each --once-per adds the period to the scope.",
				app.FlagHint("--scope", f.Scope), app.FlagHint("--scope", periodic.Scope))
		}
		return
	}
}

// HintReleased points to the released calls, if f asks for failures and has found none. Only the history of a file counts them.
func (r *Reader) HintReleased(ctx context.Context, f *Filter, found int) error {
	asks := f.names(shown.Failed) || f.names(shown.Retryable) || f.Error != "" || !f.FailingFor.IsZero()
	if r.app.Flags.Quiet || !asks || found > 0 || !HasFile(&r.Info) {
		return nil
	}
	var released uint64
	err := r.With(ctx, func(s app.Store) error { released = r.releasedCalls(ctx, s, f); return nil })
	if released > 0 {
		r.app.Note("The history counts %s released for a retry, which may have succeeded: %s\n"+
			"For Go programs: a plain error leaves no record, unless the call uses idem.WithKeepFailure.",
			human.Plural(int(released), "failed call"), r.app.Hint("report"))
	}
	return err
}

// releasedCalls counts them in the scopes and hours of f.
func (r *Reader) releasedCalls(ctx context.Context, s app.Store, f *Filter) (released uint64) {
	history, _ := s.History(ctx) // the list is complete without it
	since := r.Offset().Cutoff(f.Since).Ago(r.Now())
	for _, hour := range history {
		for scope, counts := range hour.Scopes {
			if f.CoversScope(scope) && (f.Since.IsZero() || hour.Hour.Add(time.Hour).After(since)) {
				released += counts.Events[idem.EventReleased]
			}
		}
	}
	return released
}
