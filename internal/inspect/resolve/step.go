package resolve

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/naming"
	"github.com/idembolt/idem/internal/convention/note"
	"github.com/idembolt/idem/internal/inspect/shown"
	"github.com/idembolt/idem/internal/private"
)

const compensationNames = `the compensation of step "STEP" is named "` + naming.SagaTurn + ` STEP"`

// WithStep returns a copy of rec in which the named step is resolved, or a MisfitError. Completed
// appends the step with the resolution's value, and Released removes it from the end.
//
// idem cannot check the name. After a wrong one, the next call fails with *idem.StepError before it
// runs a step.
func (r *Resolution) WithStep(rec idem.Record, name string) (idem.Record, error) {
	switch {
	case !shown.MayHaveSteps(&rec):
		return rec, MisfitError(fmt.Sprintf("a record of kind %q has no steps", rec.Kind))
	case name == naming.SagaTurn:
		return rec, MisfitError("the turning point of a saga cannot be added or removed: " + compensationNames)
	case r.Outcome == Released:
		return withoutLastStep(rec, name)
	case shown.Undoing(&rec) && !strings.HasPrefix(name, naming.SagaCompensation("")):
		return rec, MisfitError("the saga is undoing, so only a compensation can follow: " + compensationNames)
	}
	if err := r.checkJSON(); err != nil {
		return rec, err
	}
	rec.Steps = append(slices.Clip(rec.Steps), idem.StepResult{Name: name, Value: r.Value})
	if err := rec.Validate(); err != nil {
		return rec, MisfitError("the step does not fit: " + err.Error())
	}
	return rec, nil
}

func withoutLastStep(rec idem.Record, name string) (idem.Record, error) {
	switch progress := shown.ProgressOf(&rec); {
	case progress == nil:
		return rec, MisfitError("no step has finished, so none can be forgotten")
	case progress.Last != name:
		return rec, MisfitError(fmt.Sprintf("only the last finished step can be forgotten, which is %q: to rerun a step that did not finish, name no step", progress.Last))
	}
	rec.Steps = rec.Steps[:len(rec.Steps)-1]
	return rec, nil
}

// ApplyStep stores a result of WithStep, which must be that of an interrupted attempt. After
// Completed, the next call continues the operation. After Released, the key is interrupted, because
// the step may have taken effect under another name. It fails as Apply does.
func (r *Resolution) ApplyStep(ctx context.Context, s idem.Store, rec idem.Record) (idem.Record, error) {
	rec = rec.Carried() // its fencing token must not depend on the state that changes here
	if r.Outcome == Completed {
		release := *r
		release.Outcome = Released
		return release.Apply(ctx, s, &rec)
	}
	ordinary := rec.OrdinaryExpiry()
	rec.State, rec.Resume, rec.LeaseUntil, rec.UpdatedAt = idem.Interrupted, false, time.Time{}, idem.StoreNow(s)
	rec.Error, rec.Note = fmt.Sprintf("an operator took back step %d", len(rec.Steps)+1), note.Resolved(r.Reason)
	rec.SetOrdinaryExpiry(ordinary, rec.Floor.Retention)
	if r.Retention != 0 {
		rec.Retain(rec.UpdatedAt.Add(r.Retention))
	}
	private.MakeDue(&rec)
	return s.Swap(ctx, rec.Version, rec)
}
