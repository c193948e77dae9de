package runonce

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/render"
	"github.com/idembolt/idem/cmd/idemctl/internal/runlog"
	"github.com/idembolt/idem/cmd/idemctl/internal/runner"
	"github.com/idembolt/idem/internal/housekeeping"
)

// onceRun is one call of run on its way to an outcome.
type onceRun struct {
	app     *app.App
	flags   runFlags
	key     idem.Key
	argv    []string
	signals *runner.Signals
	store   *app.Handle
	waited  bool           // for the run of another period
	ran     *runner.Result // of the command, with what is not stored; nil if it did not run
}

// commandError says that the command ended by itself with a code that is not 0.
type commandError struct{ code int }

func (e *commandError) Error() string {
	return fmt.Sprintf("the command ended with exit code %d", e.code)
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
		idem.WithClassifier(r.outcomeOf), idem.WithWait(r.flags.wait), idem.WithKeepFailure())
}

// execute runs the command. Its context ends only if the key is lost: signals
// are the command's to answer, and then its end is still recorded.
func (r *onceRun) execute(ctx context.Context, at *idem.Attempt) (runner.Result, error) {
	res, err := runner.Run(ctx, runner.Command{
		Args: r.argv, Env: append(os.Environ(), attemptEnv(at)...),
		Stdin: r.app.In, Stdout: r.app.Out, Stderr: r.app.Err,
		Keep: r.flags.maxOutput, Timeout: r.flags.timeout, Terminal: runner.Terminal(r.app.In),
		Merge: runner.SameOutput(r.app.Out, r.app.Err), Graceful: r.flags.outcomes.graceful,
	}, r.signals)
	return r.keep(ctx, r.signals.Rest(), at, res, err)
}

// keep turns what the runner returned into the result and the error of the attempt. It stores large output unless rest ends.
func (r *onceRun) keep(ctx, rest context.Context, at *idem.Attempt, res runner.Result, err error) (runner.Result, error) {
	err = r.flags.outcomes.check(res, err)
	if res.Large != nil && (err == nil || r.outcomeOf(err) == idem.OutcomePermanent) {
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

// outcomeOf says what an error of execute means for the key.
func (r *onceRun) outcomeOf(err error) idem.Outcome {
	return r.flags.outcomes.outcomeOf(err, r.flags.onFailure == replayFailure)
}

func attemptEnv(at *idem.Attempt) []string {
	return []string{
		"IDEM_KEY=" + at.Key().String(),
		"IDEM_ATTEMPT=" + strconv.Itoa(at.Number()),
		"IDEM_FENCE=" + strconv.FormatUint(at.Version(), 10),
		"IDEM_CHILD_KEY=" + at.ChildKey(commandChildName),
	}
}

// tidy writes the counts of this call and removes some of what has expired, if
// the file is free: nobody else does that where only commands use it.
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
		_, err := s.Expire(unasked, expiredPerRun) // few, so that every run gets on
		ctx, cancel := within()
		defer cancel()
		return errors.Join(err, sweepStored(ctx, s))
	})
	r.store.WarnUnresolved()
	if apart > time.Minute {
		r.app.Note("idemctl: the store's time and the clock are %s apart: see %s", render.Age(apart), r.app.Hint("doctor"))
	}
}
