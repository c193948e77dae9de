package runonce

import (
	"context"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/runlog"
	"github.com/idembolt/idem/cmd/idemctl/internal/runner"
	"github.com/idembolt/idem/internal/private"
)

// The values of --on-change.
const (
	failChange  = "fail"
	rerunChange = "rerun"
)

// call runs, replays or marks the key, as the flags specify.
func (r *onceRun) call(ctx context.Context, g *idem.Guard, parts idem.Parts, wait time.Duration) (idem.Result[runner.Result], error) {
	staleOutput := false
	rules := private.Rules{Admit: r.admit, Replacing: func(rec idem.Record) { _, staleOutput = runlog.RefersToOutput(rec) }}
	if r.flags.markDone {
		rules.Admit, rules.Note = nil, "marked as done without running"
		rules.Supersedes = func(rec idem.Record, changed bool) bool { return !changed && rec.State == idem.Failed }
	}
	opts := []idem.CallOption{idem.WithWait(wait), private.With(rules)}
	if r.flags.force {
		opts = append(opts, idem.WithForce())
	}
	if r.flags.onChange == rerunChange {
		opts = append(opts, idem.WithRerunOnChange())
	}
	return idem.Do(ctx, g, r.key, parts, func(ctx context.Context, at *idem.Attempt) (runner.Result, error) {
		if staleOutput {
			_ = r.announce(ctx, r.store, at) // for tidy; after an error, the replaced output stays until it expires
		}
		if r.flags.markDone {
			return runner.Result{StartedAt: time.Now()}, nil
		}
		return r.execute(ctx, at)
	}, opts...)
}
