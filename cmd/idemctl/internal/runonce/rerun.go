package runonce

import (
	"context"
	"errors"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/runner"
	"github.com/idembolt/idem/internal/convention/runvalue"
	"github.com/idembolt/idem/internal/private"
)

// The values of --on-change.
const (
	failChange  = "fail"
	rerunChange = "rerun"
)

// call runs, replays or marks the key, as the flags specify.
func (r *onceRun) call(ctx context.Context, g *idem.Guard, parts idem.Parts, wait time.Duration) (idem.Result[runner.Result], error) {
	rules := private.Rules{Admit: r.admit}
	if r.flags.markDone {
		rules.Admit, rules.Note = nil, "marked as done without running"
		rules.Supersedes = func(rec idem.Record, changed bool) bool { return !changed && failed(&rec) }
	}
	opts := []idem.CallOption{idem.WithWait(wait)}
	if r.flags.force {
		opts = append(opts, idem.WithForce())
	}
	if r.flags.onChange == rerunChange {
		opts = append(opts, idem.WithRerunOnChange())
	}
	work := r.execute
	if r.flags.markDone {
		work = func(context.Context, *idem.Attempt) (runner.Result, error) {
			return runner.Result{Result: runvalue.Result{StartedAt: time.Now()}}, nil
		}
	}
	return r.attempt(ctx, g, parts, rules, work, opts...)
}

// attempt is the guarded call of both run and each. It removes the large output of a record that it replaces.
func (r *onceRun) attempt(ctx context.Context, g *idem.Guard, parts idem.Parts, rules private.Rules,
	work func(context.Context, *idem.Attempt) (runner.Result, error), opts ...idem.CallOption,
) (idem.Result[runner.Result], error) {
	staleOutput := false
	rules.KeepUnknown = true
	r.deadline = runner.NewDeadline()
	defer r.deadline.Stop()
	rules.Losing = r.deadline.EndBefore
	rules.Replacing = func(rec idem.Record) { _, staleOutput = runvalue.RefersToOutput(rec) }
	res, err := idem.Do(ctx, g, r.key, parts, func(ctx context.Context, at *idem.Attempt) (runner.Result, error) {
		if staleOutput {
			// This is for tidy, if this process is killed. After an error, the output stays until it expires.
			_ = r.announce(at, func(mark idem.Record) (idem.Record, error) { return r.store.Create(ctx, mark) })
		}
		return work(ctx, at)
	}, append(opts, private.With(rules))...)
	if failed := new(commandError); errors.As(err, &failed) {
		failed.lastLine = "" // the command has printed it, so messages do not
	}
	if staleOutput {
		_ = runvalue.SweepOutput(ctx, r.store, r.key) // tidy makes up for a failure
	}
	return res, err
}
