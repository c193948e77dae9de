package run

import (
	"context"
	"fmt"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/job"
	"github.com/idembolt/idem/cmd/idemctl/internal/job/runner"
	"github.com/idembolt/idem/cmd/idemctl/internal/render"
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
