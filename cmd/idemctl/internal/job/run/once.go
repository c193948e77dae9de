package run

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/job"
	"github.com/idembolt/idem/cmd/idemctl/internal/job/runner"
	"github.com/idembolt/idem/cmd/idemctl/internal/render"
	"github.com/idembolt/idem/internal/convention/note"
	"github.com/idembolt/idem/internal/private"
	"github.com/idembolt/idem/internal/result"
)

// onceRun is one call of run on its way to an outcome.
type onceRun struct {
	job.Call
	flags    runFlags
	signals  *runner.Signals
	blockers job.Blockers
	began    time.Time
}

// do runs or replays, prints what there is to print, and returns the outcome.
func (r *onceRun) do() runOutcome {
	if err := r.prepare(); err != nil {
		return r.report(idem.Result[runner.Result]{}, err)
	}
	res, err := r.once(r.signals.Context())
	if warning := r.StrandedClaim(); warning != "" {
		r.App.Warn("%s", render.Printable(warning))
	}
	o := r.report(res, err)
	if r.Ran == nil && (res.Replayed || errors.As(err, new(*idem.FailedError))) {
		job.RememberInputs(r.signals.Context(), r.Store, res.Record, r.Inputs, idem.Internal.Amend)
	}
	r.recordRejection(&res.Record, err)
	r.blockers.Mark(r.Store)
	r.Tidy()
	return o
}

func (r *onceRun) once(ctx context.Context) (res idem.Result[runner.Result], err error) {
	r.began = time.Now()
	g, err := r.Open(ctx)
	if err != nil {
		return res, err
	}
	parts, err := r.input(ctx)
	if err != nil {
		return res, err
	}
	recovery := job.Recovery{Store: r.Store, Scope: r.Key.Scope} // the key may be an item of each
	if r.flags.OnInterrupted == job.RerunInterrupted {           // the guard would not stop at its record
		if _, err := recovery.Get(ctx, r.Key); errors.Is(err, idem.ErrLocked) { // as in input
			return res, err
		}
	}
	r.shortenReplaced(ctx, parts)
	res, err = r.call(ctx, g, parts)
	if r.Ran == nil && recovery.Replaces(ctx, &res.Record) {
		res, err = r.call(ctx, g, parts)
	}
	if r.Ran != nil {
		res.Value = *r.Ran
	}
	if err == nil && res.Replayed && r.flags.OnChange == job.AcceptChange {
		res.Record, err = r.acceptInputs(ctx, res.Record, parts)
		res.Replayed = err == nil
	}
	return res, err
}

// execute runs the command of run. Its context ends only if the key is lost: signals
// are the command's to answer, and then its end is still recorded.
func (r *onceRun) execute(ctx context.Context, at *idem.Attempt) (runner.Result, error) {
	c := r.Command(at)
	c.Stdin, c.Terminal = r.App.In, runner.Terminal(r.App.In)
	c.Stdout, c.Stderr, c.Merge = r.App.Out, r.App.Err, runner.SameOutput(r.App.Out, r.App.Err)
	res, err := runner.Run(ctx, c, r.signals)
	return r.Keep(ctx, r.signals.Rest(), at, res, err)
}

// call runs, replays or marks the key, as the flags specify.
func (r *onceRun) call(ctx context.Context, g *idem.Guard, parts idem.Parts) (idem.Result[runner.Result], error) {
	rules := private.Rules{Began: r.began, Turn: r.periodTurn(), Admit: func(context.Context) error { return job.OpenFiles(r.Files) }}
	rules.Supersedes = func(rec idem.Record, changed bool) bool {
		return r.flags.OwesRerun(&rec) || r.flags.markDone && !changed && job.Failed(&rec)
	}
	if r.flags.OnChange == job.AcceptChange {
		rules.Uncompared = acceptsPart
	}
	if r.flags.markDone {
		rules.Admit, rules.Note = nil, note.MarkedDone
	}
	opts := []idem.CallOption{idem.WithWait(r.flags.Wait)}
	if r.flags.force {
		opts = append(opts, idem.WithForce())
	}
	if r.flags.OnChange == job.RerunChange {
		opts = append(opts, idem.WithRerunOnChange())
	}
	work := r.execute
	if r.flags.markDone {
		work = func(context.Context, *idem.Attempt) (runner.Result, error) {
			return runner.Result{Command: result.Command{StartedAt: time.Now()}}, nil
		}
	}
	return r.Attempt(ctx, g, parts, rules, r.markingExpiry(work), opts...)
}

// prepare rejects a wrong --input or --env before the store is opened.
func (r *onceRun) prepare() (err error) {
	if r.Inputs, err = job.PrepareInputs(r.App, job.SortedSet(r.flags.Inputs), r.Argv); err != nil {
		return err
	}
	for _, name := range job.SortedSet(r.flags.envs) {
		if name == "" || strings.ContainsAny(name, "=\x00") {
			return app.Usage("invalid --env %q: it is not the name of a variable", name)
		}
	}
	return nil
}

// input is what must be the same in repeats: the arguments, the content of the
// files, the values of the variables. The parts' names are what a mismatch
// names.
func (r *onceRun) input(ctx context.Context) (idem.Parts, error) {
	var rec idem.Record
	if len(r.Inputs) > 0 {
		var err error
		rec, err = r.Store.Get(ctx, r.Key)
		if errors.Is(err, idem.ErrLocked) { // the guard would wait as long again; it reports other errors
			return nil, err
		}
	}
	if err := job.RecallInputs(r.Store.Secret(), &rec).Complete(r.App, r.Inputs); err != nil {
		return nil, err
	}
	parts := job.ArgvInput(r.Argv)
	for _, in := range r.Inputs {
		parts = append(parts, in.Part())
	}
	for _, name := range job.SortedSet(r.flags.envs) {
		parts = append(parts, idem.Part{Name: job.PartName("env ", name), Data: job.EnvValue(name)})
	}
	return parts, nil
}
