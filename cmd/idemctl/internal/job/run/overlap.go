package run

import (
	"context"
	"errors"
	"iter"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/job"
	"github.com/idembolt/idem/cmd/idemctl/internal/job/onceper"
	"github.com/idembolt/idem/cmd/idemctl/internal/job/runlog"
	"github.com/idembolt/idem/cmd/idemctl/internal/job/runner"
	"github.com/idembolt/idem/cmd/idemctl/internal/render"
	"github.com/idembolt/idem/internal/convention/period"
	"github.com/idembolt/idem/internal/human"
)

// callInTurn is call, but waits for the run of another period: until this period ends, or for --wait if that is given and shorter.
// It may change r.Key: see adoptKey.
func (r *onceRun) callInTurn(ctx context.Context, g *idem.Guard, parts idem.Parts) (idem.Result[runner.Result], error) {
	deadline, limit := time.Now().Add(r.flags.Wait), r.flags.periodEnd
	if r.flags.WaitSet && deadline.Before(limit) {
		limit = deadline
	}
	if err := r.adoptKey(ctx); err != nil {
		return idem.Result[runner.Result]{}, err
	}
	r.awaited = r.flags.Wait > 0 && !r.flags.periodEnd.IsZero() && r.runsElsewhere(ctx)
	for {
		res, err := r.callInAnyZone(ctx, g, parts, deadline)
		other, ok := errors.AsType[*idem.InProgressError](err)
		if !ok || other.Record.Key == r.Key {
			return res, err
		}
		// Check again even with --wait 0: if two calls yielded to each other, the last to withdraw must run.
		for ctx.Err() != nil || errors.Is(r.excludeOtherPeriods(ctx), idem.ErrInProgress) {
			if !r.pause(ctx, other.Record.Key, limit) {
				if res.Record = other.Record; r.outwaitedPeriod() {
					err = onceper.ErrEnded
				}
				return res, err
			}
		}
	}
}

// runsElsewhere reports whether another attempt holds the key. The guard's read, which follows, reports an error of the store.
func (r *onceRun) runsElsewhere(ctx context.Context) bool {
	rec, err := r.Store.Get(ctx, r.Key)
	return err == nil && idem.Running(r.Store, rec)
}

// periodic reports whether --once-per has added a period to the key.
func (r *onceRun) periodic() bool { return period.InKey(r.Key.Scope, r.Key.ID) }

func (r *onceRun) periodEnded() bool { return onceper.Ended(r.flags.periodEnd) }

// pause sleeps until the next check of the other run. It reports false if the limit has passed or ctx ends.
func (r *onceRun) pause(ctx context.Context, other idem.Key, limit time.Time) bool {
	left := time.Until(limit)
	if left <= 0 || ctx.Err() != nil {
		return false
	}
	if !r.waited {
		r.waited = true
		r.App.Note("idemctl: %s is in progress: waiting up to %s for it to finish", render.Printable(other.String()), human.Age(left))
	}
	return onceper.Pause(ctx, left)
}

// outwaitedPeriod reports whether the period ended while the call waited. A call that did not wait keeps the period in which it
// started, so that one at the last moment is not lost.
func (r *onceRun) outwaitedPeriod() bool { return r.waited && r.periodEnded() }

// admit returns an error if the command may not start now.
func (r *onceRun) admit(ctx context.Context) error {
	if r.awaited && r.periodEnded() {
		return job.ErrOutwaited
	}
	err := r.excludeOtherPeriods(ctx)
	if err == nil {
		err = r.excludeOtherZones(ctx) // second, or a run could finish unseen between the two
	}
	if r.outwaitedPeriod() {
		return onceper.ErrEnded
	}
	if err != nil {
		return err
	}
	return job.OpenFiles(r.Files)
}

// scanPeriods yields the records whose ids begin like those of the job's periods.
func (r *onceRun) scanPeriods(ctx context.Context) iter.Seq2[idem.Record, error] {
	periods := idem.Key{Scope: r.Key.Scope, ID: period.ID(r.flags.key, "")}
	return r.Store.Scan(ctx, idem.Query{Prefix: periods.String(), OmitValues: true})
}

// excludeOtherPeriods returns an *idem.InProgressError if the job is running under the key of another period.
func (r *onceRun) excludeOtherPeriods(ctx context.Context) error {
	if r.flags.periodEnd.IsZero() {
		return nil
	}
	for rec, err := range r.scanPeriods(ctx) {
		if err != nil && rec.Key == (idem.Key{}) {
			return err
		}
		if err != nil || rec.Kind != runlog.Kind || rec.Key == r.Key || !r.flags.oncePer.SameJob(r.Key.ID, rec.Key.ID) {
			continue
		}
		if onceper.Active(r.Store, rec) {
			return &idem.InProgressError{Record: rec}
		}
	}
	return nil
}
