package run

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/job"
	"github.com/idembolt/idem/cmd/idemctl/internal/job/runlog"
	"github.com/idembolt/idem/cmd/idemctl/internal/job/runner"
	"github.com/idembolt/idem/cmd/idemctl/internal/render"
	"github.com/idembolt/idem/internal/convention/expiry"
	"github.com/idembolt/idem/internal/private"
)

// staleAfter is the age from which a replay without --retention may stand for a missed run.
const staleAfter = 24 * time.Hour

// chooseRetention sets the retention of a call without --retention and without a period.
func (f *runFlags) chooseRetention() {
	if f.OnChange == job.RerunChange {
		f.Retention = idem.MaxRetention
		return
	}
	f.RetainByDefault()
	// run renews its record itself, because the guard would not update the mark of its expiry.
	f.Retention, f.Sliding = expiry.Lifetime(f.Retention, true), false
}

// mayShorten reports whether --retention replaces a longer one. That of a calendar period decides
// nothing, because no call uses the key afterwards.
func (f *runFlags) mayShorten() bool { return f.RetentionSet && !f.period.Calendar() }

// retain applies the call's retention to a record that has answered the call, and to its output.
// The answer does not depend on the writes.
func (r *onceRun) retain(rec *idem.Record) {
	ctx := r.signals.Context()
	if probe := *rec; r.moveExpiry(&probe) || r.isTooLate(rec) {
		if err := r.updateExpiry(ctx, rec); err != nil && !errors.Is(err, idem.ErrNotFound) {
			r.App.Warn("%s", render.Printable(fmt.Sprintf("the expiry of %s was not updated: %v", r.Key, err)))
		}
	}
	if err := r.flags.RenewOutput(ctx, r.Store, rec); err != nil && ctx.Err() == nil {
		r.App.Warn("%s", render.Printable(err.Error()))
	}
}

// updateExpiry reads the record again, because the guard's answer may differ from what is stored,
// as for an imported failure.
func (r *onceRun) updateExpiry(ctx context.Context, answer *idem.Record) error {
	rec, err := r.Store.Get(ctx, r.Key)
	switch {
	case err != nil:
		return err
	case r.isTooLate(&rec) && job.Finished(&rec) && rec.UpdatedAt.Equal(answer.UpdatedAt):
		return r.shorten(ctx, rec)
	}
	return r.lengthen(ctx, rec)
}

// isTooLate reports whether rec expires later than --retention allows.
func (r *onceRun) isTooLate(rec *idem.Record) bool {
	return r.flags.mayShorten() && rec.ExpiresAt.After(r.Store.Now().Add(r.flags.Retention))
}

// renewBlocker renews a record that has rejected the call.
func (r *onceRun) renewBlocker(rec *idem.Record) {
	if r.flags.RetainsByDefault() {
		r.retain(rec)
	}
}

// moveExpiry renews rec or applies a longer --retention, and reports whether that changed it.
func (r *onceRun) moveExpiry(rec *idem.Record) bool {
	if !r.flags.RetainsByDefault() {
		return job.Finished(rec) && r.flags.Extend(rec)
	}
	until, due := expiry.Renewal(rec.OrdinaryExpiry(), r.Store.Now(), expiry.JobRetention)
	return due && job.AnswersCommands(rec) && rec.Retain(until)
}

func (r *onceRun) lengthen(ctx context.Context, rec idem.Record) error {
	_, err := r.flags.Amend(ctx, r.Store, rec, func(next *idem.Record) bool {
		least := leastExpiry(next)
		if !r.moveExpiry(next) {
			return false
		}
		markExpiry(next, least)
		return true
	})
	return err
}

// shorten lets rec expire after --retention from now, as far as run has set its expiry. An
// interrupted record stays as long as before, and only its outcome gets the earlier expiry.
func (r *onceRun) shorten(ctx context.Context, rec idem.Record) error {
	next := rec.Carried()
	least := leastExpiry(&next)
	until := r.Store.Now().Add(r.flags.Retention).Truncate(time.Microsecond)
	if least.After(until) {
		until = least
	}
	if rec.Version == 0 || !until.Before(rec.OrdinaryExpiry()) {
		return nil
	}
	if rec.State != idem.Interrupted || rec.Resume {
		next.ExpiresAt = until
	}
	next.GraceUntil = time.Time{}
	next.SetOrdinaryExpiry(until, r.flags.Retention)
	markExpiry(&next, least)
	_, err := r.Store.Swap(ctx, rec.Version, next)
	if errors.Is(err, idem.ErrConflict) { // the other write stands until the next call
		return nil
	}
	return err
}

// shortenReplaced precedes the guard, which would pass the expiry of a record that it replaces on
// to the new one. After an error the guard does so, and a later replay reports that.
func (r *onceRun) shortenReplaced(ctx context.Context, parts idem.Parts) {
	if !r.flags.mayShorten() {
		return
	}
	rec, err := r.Store.Get(ctx, r.Key)
	if err != nil || r.Store.Now().Before(private.RetryAt(&rec, r.flags.Backoff)) {
		return
	}
	released := rec.Resume && job.ActionOn(r.Store, &rec).Retries()
	if released || r.reruns(&rec, parts) || job.Finished(&rec) && r.flags.OnChange == job.RerunChange {
		_ = r.shorten(ctx, rec)
	}
}

// reruns reports whether the call, whose input is parts, repeats the interrupted attempt of rec.
func (r *onceRun) reruns(rec *idem.Record, parts idem.Parts) bool {
	if rec.State != idem.Interrupted || r.flags.OnInterrupted != job.RerunInterrupted {
		return false
	}
	fp, err := idem.NewFingerprint(r.Store.Secret(), parts)
	return err == nil && (rec.Fingerprint.Equal(fp) || r.flags.OnChange == job.RerunChange)
}

// leastExpiry returns the part of a record's expiry that run has not set.
func leastExpiry(rec *idem.Record) time.Time {
	expires := rec.OrdinaryExpiry()
	if rec.Kind != runlog.Kind {
		return expires
	}
	return expiry.Earliest(rec.Value, private.RetainedFrom(rec), expires)
}

// attemptFunc is the work of an attempt: the command, or its mark.
type attemptFunc = func(context.Context, *idem.Attempt) (runner.Result, error)

// markingExpiry makes the result of work mark the expiry that the guard will give to its record.
func (r *onceRun) markingExpiry(work attemptFunc) attemptFunc {
	return func(ctx context.Context, at *idem.Attempt) (runner.Result, error) {
		res, err := work(ctx, at)
		res.OwnExpiry = &expiry.Own{Kept: r.flags.Retention}
		return res, err
	}
}

// markExpiry records that run has set the expiry of rec beyond least.
func markExpiry(rec *idem.Record, least time.Time) {
	if rec.Kind == runlog.Kind {
		from := private.RetainedFrom(rec)
		kept := rec.OrdinaryExpiry().Sub(from)
		rec.Value = expiry.SetOwn(rec.Value, expiry.Own{Kept: kept, Least: least.Sub(from)})
	}
}

// explainReplay warns, even under --quiet, of a replay where the user may expect a run.
func (r *onceRun) explainReplay(rec *idem.Record) {
	if r.flags.RetainsByDefault() && r.Store.Now().Sub(rec.UpdatedAt) > staleAfter {
		r.App.Warn("%s did not run, because it has a result of %s: --once-per repeats a job; "+
			"--silent-replay omits this line and the output", render.Printable(r.Key.String()), rec.UpdatedAt.Local().Format(time.DateOnly))
	}
}
