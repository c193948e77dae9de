package runonce

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/runner"
	"github.com/idembolt/idem/internal/private"
)

// maxRetryDelay is where the delay between attempts stops doubling.
const maxRetryDelay = 5 * time.Minute

// attemptFlags specify how often an item is attempted.
type attemptFlags struct {
	retries    int
	retryDelay time.Duration
}

func (f *eachFlags) registerAttempt(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.Var(app.NewCountFlag("retries", &f.retries, 0), "retries", "retry a failed item up to `N` times")
	flags.Var(app.NewDurationFlag(&f.retryDelay, time.Second), "retry-delay", "delay before the first retry; it doubles up to 5m")
	flags.Var(app.NewDurationFlag(&f.timeout, 0), "timeout", "send an item SIGTERM after this time, then SIGKILL 5s later")
	app.AddChoice(cmd, "on-interrupted", &f.onInterrupted, failInterrupted, "`WHAT` to do about an interrupted item: fail, or rerun if running twice does no harm",
		failInterrupted, rerunInterrupted)
	f.outcomes.register(cmd)
}

type itemStatus int

const (
	itemPending itemStatus = iota
	itemCompleted
	itemSkipped
	itemFailed
	itemInterrupted
	itemElsewhere
)

// itemOutcome is the state of an item, as found or as left by an attempt.
type itemOutcome struct {
	status  itemStatus
	reason  string    // of a failure or an interruption
	expires time.Time // of a record that keeps the item from running
	ran     bool
}

// runItem attempts an item, up to --retries more times.
func (b *batch) runItem(ctx context.Context, it item, slot int, out *itemOutput) (o itemOutcome) {
	delay := b.flags.retryDelay
	for retry := 1; b.starting.Err() == nil; retry++ {
		o = b.attempt(ctx, it, slot, out)
		retryable := o.status == itemFailed || o.status == itemInterrupted && b.flags.onInterrupted == rerunInterrupted
		if !o.ran || !retryable || retry > b.flags.retries || b.starting.Err() != nil {
			break
		}
		b.report.note(fmt.Sprintf("%s: %s; retry %d of %d in %s", b.key(it), o.reason, retry, b.flags.retries, delay))
		app.Sleep(b.starting, delay+rand.N(delay/4+1))
		delay = max(delay, min(2*delay, maxRetryDelay))
	}
	return o
}

// attempt runs an item as run does. An error that would affect every item stops the batch.
func (b *batch) attempt(ctx context.Context, it item, slot int, out *itemOutput) itemOutcome {
	claim, err := b.claimOf(it)
	if err != nil {
		return itemOutcome{status: itemFailed, reason: err.Error()}
	}
	r := &onceRun{app: b.app, flags: b.flags.runFlags, key: b.key(it), argv: b.list.command.expand(it, slot), store: b.store}
	opts := []idem.CallOption{private.With(claim.rules)}
	if claim.rerun {
		opts = append(opts, idem.WithRerunOnChange())
	}
	res, err := idem.Do(ctx, b.guard, r.key, claim.input, func(holding context.Context, at *idem.Attempt) (runner.Result, error) {
		stdout, stderr, merge := out.begin()
		res, err := b.runner.Run(holding, runner.Command{
			Args: r.argv, Env: append(os.Environ(), attemptEnv(at)...),
			Stdout: stdout, Stderr: stderr, Merge: merge,
			Keep: r.flags.maxOutput, Timeout: r.flags.timeout, Graceful: r.flags.outcomes.graceful,
		})
		return r.keep(holding, ctx, at, res, err)
	}, opts...)
	if r.ran == nil {
		return b.refused(it, &res.Record, err)
	}
	o := b.ended(r, &res.Record, err)
	out.end(it, r.ran)
	return o
}

// ended is the outcome of an attempt that held its key.
func (b *batch) ended(r *onceRun, rec *idem.Record, err error) itemOutcome {
	if err == nil {
		return itemOutcome{status: itemCompleted, expires: rec.ExpiresAt, ran: true}
	}
	o := itemOutcome{status: itemFailed, reason: err.Error(), ran: true}
	var notRecorded *idem.NotRecordedError
	var start *runner.StartError
	switch {
	case errors.As(err, &notRecorded):
		o.status, o.reason = itemInterrupted, fmt.Sprintf("the command ran (exit %d), but that was not recorded", r.ran.ExitCode)
		b.stop(app.Fail(app.ExitRunFailure, "", "%w", err))
	case r.outcomeOf(err) == idem.OutcomeUnknown:
		o.status, o.reason, o.expires = itemInterrupted, cmp.Or(rec.Error, o.reason), rec.ExpiresAt
	case errors.As(err, &start) && b.list.command.fixedProgram() && !errors.Is(err, syscall.E2BIG):
		o.status = itemPending
		b.stop(app.Fail(start.Code, "", "%w", err))
	}
	return o
}
