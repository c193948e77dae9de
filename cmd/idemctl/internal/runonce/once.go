package runonce

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/render"
	"github.com/idembolt/idem/cmd/idemctl/internal/runlog"
	"github.com/idembolt/idem/cmd/idemctl/internal/runner"
	"github.com/idembolt/idem/internal/convention/runvalue"
	"github.com/idembolt/idem/internal/housekeeping"
	"github.com/idembolt/idem/internal/platform/procid"
)

// onceRun is one call of run on its way to an outcome.
type onceRun struct {
	app      *app.App
	flags    runFlags
	key      idem.Key
	argv     []string
	signals  *runner.Signals
	store    *app.Handle
	waited   bool             // for the run of another period
	deadline *runner.Deadline // of the current attempt's command
	ran      *runner.Result   // of the command, with what is not stored; nil if it did not run
}

// commandError says that the command ended by itself with a code that is not 0.
type commandError struct {
	code      int
	permanent bool   // duplicates replay it
	lastLine  string // of its standard error, until the error is recorded
}

func (e *commandError) Error() string {
	return runvalue.JoinError(fmt.Sprintf("the command ended with exit code %d", e.code), e.lastLine)
}

// do runs or replays, prints what there is to print, and returns the outcome.
func (r *onceRun) do() runOutcome {
	parts, err := r.input()
	if err != nil {
		return r.report(idem.Result[runner.Result]{}, err)
	}
	res, err := r.once(r.signals.Context(), parts)
	o := r.report(res, err)
	r.tidy()
	return o
}

func (r *onceRun) once(ctx context.Context, parts idem.Parts) (res idem.Result[runner.Result], err error) {
	g, err := r.open(ctx)
	if err != nil {
		return res, err
	}
	res, err = r.callInTurn(ctx, g, parts)
	if r.ran != nil {
		res.Value = *r.ran
	}
	return res, err
}

// open sets r.store and returns its guard.
func (r *onceRun) open(ctx context.Context) (_ *idem.Guard, err error) {
	if r.store, err = r.app.Open(ctx, app.Write|app.Create|app.Shared|app.Job); err != nil {
		return nil, err
	}
	if r.store.Secret() == nil {
		return nil, app.Fail(app.ExitRunFailure, "idemctl run on the service's host", "%s does not reveal the secret needed to fingerprint commands", r.store.Path)
	}
	return idem.New(r.store.ForGuard(), idem.WithPolicy(r.flags.policy()), idem.WithKind(runlog.Kind),
		idem.WithClassifier(outcomeOf), idem.WithWait(r.flags.wait), idem.WithKeepFailure())
}

// execute runs the command of run. Its context ends only if the key is lost: signals
// are the command's to answer, and then its end is still recorded.
func (r *onceRun) execute(ctx context.Context, at *idem.Attempt) (runner.Result, error) {
	c := r.command(at)
	c.Stdin, c.Terminal = r.app.In, runner.Terminal(r.app.In)
	c.Stdout, c.Stderr, c.Merge = r.app.Out, r.app.Err, runner.SameOutput(r.app.Out, r.app.Err)
	res, err := runner.Run(ctx, c, r.signals)
	return r.keep(ctx, r.signals.Rest(), at, res, err)
}

// command returns what an attempt runs, without its streams.
func (r *onceRun) command(at *idem.Attempt) runner.Command {
	return runner.Command{
		Args: r.argv, Env: slices.Concat(os.Environ(), attemptEnv(at), r.store.ChildEnv()), Mark: procid.Mark(r.store.Owner(), r.key.String()),
		Keep: r.flags.maxOutput, Timeout: r.flags.timeout, Graceful: r.flags.outcomes.graceful, Deadline: r.deadline,
	}
}

// keep turns what the runner returned into the result and the error of the attempt. It stores large output unless rest ends.
func (r *onceRun) keep(ctx, rest context.Context, at *idem.Attempt, res runner.Result, err error) (runner.Result, error) {
	if caught := new(runner.CaughtError); errors.As(context.Cause(ctx), &caught) { // that signal stopped the command, not the storing
		ctx, rest = context.WithoutCancel(ctx), context.WithoutCancel(rest)
	}
	err = r.flags.outcomes.check(res, err, r.flags.onFailure == replayFailure)
	if res.Large != nil && (err == nil || outcomeOf(err) != idem.OutcomeNothing) {
		r.keepOutput(ctx, rest, at, &res)
	}
	kept := res
	if res.Large != nil && res.Stored == nil && res.Lost == nil { // a retryable failure keeps only what fits its record
		kept.NotKept += res.Large.Bytes() - res.OutputBytes()
	}
	res.Large.Close()
	r.ran = &res
	return kept, err
}

func attemptEnv(at *idem.Attempt) []string {
	return []string{
		"IDEM_KEY=" + at.Key().String(),
		"IDEM_ATTEMPT=" + strconv.Itoa(at.Number()),
		"IDEM_FENCE=" + strconv.FormatUint(at.Version(), 10),
		"IDEM_CHILD_KEY=" + at.ChildKey(commandChildName),
	}
}

// tidy writes the counts of this call and removes the output that killed runs have left, if the file is free. The store's own
// writes remove expired records.
func (r *onceRun) tidy() {
	if r.store == nil || r.store.IsBusy() {
		return
	}
	unasked := context.Background()
	if r.ran == nil {
		unasked = housekeeping.Mark(unasked)
	}
	within := func() (context.Context, context.CancelFunc) {
		return context.WithTimeout(unasked, longestTidying)
	}
	opening, cancel := within()
	defer cancel()
	var apart time.Duration
	_ = r.store.Use(opening, func(s app.Store) error { // the next run does what this one could not
		apart = time.Since(s.Now()).Abs()
		ctx, cancel := within()
		defer cancel()
		return sweepStored(ctx, s)
	})
	r.store.WarnUnresolved()
	if apart > time.Minute {
		r.app.Note("idemctl: the store's time and the clock are %s apart: see %s", render.Age(apart), r.app.Hint("doctor"))
	}
}
