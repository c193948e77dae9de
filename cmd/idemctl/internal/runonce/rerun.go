package runonce

import (
	"context"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/runlog"
	"github.com/idembolt/idem/cmd/idemctl/internal/runner"
)

// The values of --on-change.
const (
	failChange  = "fail"
	rerunChange = "rerun"
)

// call runs, replays or marks the key, as the flags specify.
func (r *onceRun) call(ctx context.Context, g *idem.Guard, parts idem.Parts, wait time.Duration) (idem.Result[runner.Result], error) {
	staleOutput := false
	job := &jobInput{Input: parts, Admit: r.admit, Supersedes: func(rec idem.Record, changed bool) bool {
		_, staleOutput = runlog.RefersToOutput(rec)
		if changed {
			return r.flags.force || r.flags.onChange == rerunChange
		}
		return r.flags.force || r.flags.markDone && rec.State == idem.Failed
	}}
	if r.flags.markDone {
		job.Admit, job.Note = nil, "marked as done without running"
	}
	return idem.Do(ctx, g, r.key, job, func(ctx context.Context, at *idem.Attempt) (runner.Result, error) {
		if staleOutput {
			_ = r.announce(ctx, r.store, at) // for tidy; after an error, the replaced output stays until it expires
		}
		if r.flags.markDone {
			return runner.Result{StartedAt: time.Now()}, nil
		}
		return r.execute(ctx, at)
	}, idem.WithWait(wait))
}
