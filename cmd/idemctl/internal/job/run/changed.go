package run

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/job"
	"github.com/idembolt/idem/cmd/idemctl/internal/job/runner"
	"github.com/idembolt/idem/cmd/idemctl/internal/render"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/convention/note"
	"github.com/idembolt/idem/internal/inspect/shown"
)

// inputChanged reports a success, of this call or an earlier one, that is marked as changed.
func (r *onceRun) inputChanged(res runner.Result, rec *idem.Record) runOutcome {
	err := fmt.Errorf("%s: %s", r.Key, job.ChangedWhileRunning)
	if r.Ran == nil {
		r.renewBlocker(rec)
		return r.refuse(outcomeMismatch, app.ExitRunFailure, err, job.ChangeAdvice)
	}
	r.notesAfter(res)
	o := r.refuse(outcomeExecuted, app.ExitRunFailure, err, job.ChangeAdvice)
	o.CommandExitCode = &res.ExitCode
	return o
}

// onlyInputs reports whether all changed parts are --input files. Otherwise the call is another operation.
func onlyInputs(parts []string) bool {
	return !slices.ContainsFunc(parts, func(part string) bool { return !job.IsInputName(part) })
}

// recordRejection stores in the error of a completed record that the call was rejected for its
// input, until a call succeeds. answer and err are those of the guard.
func (r *onceRun) recordRejection(answer *idem.Record, err error) {
	m, mismatched := errors.AsType[*idem.MismatchError](err)
	if mismatched && !errors.Is(err, idem.ErrOvertaken) {
		answer = &m.Record
	} else if err != nil {
		return
	}
	var text string
	switch earlier := shown.RejectionsOf(answer); {
	case r.flags.RejectsChange(answer), mismatched && answer.Error == note.InputChanged:
		text = note.InputChanged
	case mismatched:
		text = earlier.With(idem.StoreNow(r.Store)).String()
	case earlier.Count == 0 && answer.Error != note.InputChanged:
		return
	}
	if answer.State != idem.Completed || answer.BuiltinKind() != kind.Run || text == answer.Error {
		return
	}
	ctx := r.signals.Context()
	rec, err := r.Store.Get(ctx, r.Key) // the guard's answer may differ from what is stored
	if err != nil {
		return
	}
	_, _ = r.flags.Amend(ctx, r.Store, rec, func(next *idem.Record) bool { // the next call makes up for a failure
		next.Error = text
		return next.State == idem.Completed && next.UpdatedAt.Equal(answer.UpdatedAt)
	})
}

// acceptsPart reports whether --on-change accept lets a part differ from that of rec. Other
// arguments or variables are another operation, which it would skip.
func acceptsPart(rec idem.Record, part string) bool {
	return job.Finished(&rec) && job.IsInputName(part)
}

// acceptInputs stores the present inputs in the completed record that has answered the call, so
// that calls without --on-change accept replay it too.
func (r *onceRun) acceptInputs(ctx context.Context, rec idem.Record, parts idem.Parts) (idem.Record, error) {
	fp, err := idem.NewFingerprint(r.Store.Secret(), parts)
	if err != nil || rec.Imported() || rec.Fingerprint.Equal(fp) && !r.flags.MarkedChanged(&rec) {
		return rec, err
	}
	same := false
	accepted, err := r.flags.Amend(ctx, r.Store, rec, func(next *idem.Record) bool {
		r.flags.Adopt(next, fp)
		same = next.Attempt == rec.Attempt && next.UpdatedAt.Equal(rec.UpdatedAt) // a renewal changes only the version
		return same
	})
	if err != nil {
		return rec, fmt.Errorf("accept the changed input: %w", err)
	}
	if !same || accepted.Version == 0 {
		return rec, nil
	}
	if !r.flags.silentReplay {
		r.App.Note("idemctl: %s: %s changed; accepted without running", render.Printable(r.Key.String()), job.SomeInput)
	}
	return accepted, nil
}
