package runonce

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"syscall"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/render"
	"github.com/idembolt/idem/cmd/idemctl/internal/runner"
	"github.com/idembolt/idem/internal/private"
)

// maxRetryDelay is where the delay between attempts stops doubling.
const maxRetryDelay = 5 * time.Minute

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

// lookUp reads an item's record without the guard, so that skipping it decodes no result and writes nothing.
func (b *batch) lookUp(key idem.Key) (itemOutcome, error) {
	if b.store == nil {
		return itemOutcome{}, nil
	}
	if expires, ok := b.done.expiry(key.ID); ok {
		return itemOutcome{status: itemSkipped, expires: expires}, nil
	}
	rec, err := b.store.Get(b.starting, key)
	switch {
	case errors.Is(err, idem.ErrNotFound):
		return itemOutcome{}, nil
	case errors.Is(err, idem.ErrCorrupt):
		return itemOutcome{status: itemFailed, reason: fmt.Sprintf("%v: see %s", err, b.app.Hint("check"))}, nil
	case err != nil:
		return itemOutcome{}, err
	case !answersCommands(&rec):
		return itemOutcome{}, app.Fail(app.ExitRunFailure, "another --scope", "%s is not the record of a command", key)
	}
	o := b.found(&rec)
	if o.status == itemSkipped {
		if b.skipped++; b.skipped == indexAfter {
			b.done = scanDone(b.starting, b.store, b.flags.scope)
		}
	}
	if o.status == itemInterrupted && (!b.flags.dryRun || b.flags.onInterrupted == rerunInterrupted) {
		return itemOutcome{}, nil // the guard decides: the owner may have finished since the read
	}
	return o, nil
}

// found is what an existing record means for its item.
func (b *batch) found(rec *idem.Record) itemOutcome {
	switch {
	case rec.State == idem.Completed:
		return itemOutcome{status: itemSkipped, expires: rec.ExpiresAt}
	case rec.State == idem.Failed:
		return itemOutcome{status: itemFailed, reason: rec.Error + " (recorded as permanent)", expires: rec.ExpiresAt}
	case rec.Resume:
		return itemOutcome{status: itemPending}
	case idem.Running(b.store, *rec):
		return itemOutcome{status: itemElsewhere}
	}
	return itemOutcome{status: itemInterrupted, reason: cmp.Or(rec.Error, "its process died or stalled"), expires: rec.ExpiresAt}
}

// preview prints the command of an item.
func (b *batch) preview(item string) {
	argv := b.command.expand(item)
	for i, arg := range argv {
		argv[i] = render.ShellQuote(arg)
	}
	b.report.print(func(a *app.App) {
		_, err := fmt.Fprintln(a.Out, strings.Join(argv, " "))
		b.checkWritten(err)
	})
}

// checkWritten stops the batch after output was lost.
func (b *batch) checkWritten(err error) {
	switch {
	case b.flags.dryRun && runner.IsBrokenPipe(err):
		b.stop(app.Silent(app.ExitOK))
	case err != nil:
		b.stop(app.Fail(app.ExitRunUnwritten, "", "output could not be written: %w", err))
	}
}

// runItem attempts an item, up to --retries more times.
func (b *batch) runItem(ctx context.Context, item string) {
	var o itemOutcome
	delay := b.flags.retryDelay
	for retry := 1; b.starting.Err() == nil; retry++ {
		o = b.attempt(ctx, item)
		retryable := o.status == itemFailed || o.status == itemInterrupted && b.flags.onInterrupted == rerunInterrupted
		if !o.ran || !retryable || retry > b.flags.retries || b.starting.Err() != nil {
			break
		}
		b.report.note(fmt.Sprintf("%s: %s; retry %d of %d in %s", b.key(item), o.reason, retry, b.flags.retries, delay))
		app.Sleep(b.starting, delay+rand.N(delay/4+1))
		delay = max(delay, min(2*delay, maxRetryDelay))
	}
	if o.ran {
		b.report.ran.Add(1)
		if b.flags.failFast && o.status != itemCompleted {
			b.stop(errFailFast)
		}
	}
	if o.status != itemPending {
		b.finish(item, o)
	}
}

// attempt runs an item as run does, and then prints its output. An error that would affect every item stops the batch.
func (b *batch) attempt(ctx context.Context, item string) itemOutcome {
	var held heldOutput
	r := &onceRun{app: b.app, flags: b.flags.runFlags, key: b.key(item), argv: b.command.expand(item), store: b.store}
	rules := private.Rules{
		// checkCommand has accepted the command, so it may continue what another one left unfinished.
		Supersedes: func(rec idem.Record, _ bool) bool {
			return rec.State == idem.Processing || rec.State == idem.Interrupted
		},
		Admit: b.admitItem,
	}
	res, err := idem.Do(ctx, b.guard, r.key, argvInput(r.argv), func(holding context.Context, at *idem.Attempt) (runner.Result, error) {
		res, err := b.runner.Run(holding, runner.Command{
			Args: r.argv, Env: append(os.Environ(), attemptEnv(at)...),
			Stdout: heldStream{&held, runner.Stdout}, Stderr: heldStream{&held, runner.Stderr}, Merge: b.merge,
			Keep: r.flags.maxOutput, Timeout: r.flags.timeout, Graceful: r.flags.outcomes.graceful,
		})
		return r.keep(holding, ctx, at, res, err)
	}, private.With(rules))
	if r.ran == nil {
		if errors.Is(err, idem.ErrInProgress) {
			return itemOutcome{status: itemElsewhere}
		}
		if answersCommands(&res.Record) && !res.Record.Resume {
			return b.found(&res.Record)
		}
		b.stop(err)
		return itemOutcome{}
	}
	o := b.ended(r, &res.Record, err)
	b.report.print(func(a *app.App) {
		b.checkWritten(cmp.Or(held.release(a.Out, a.Err), r.ran.Unwritten))
		if r.ran.NotKept > 0 {
			a.Note("idemctl: %s: the last %s of the output were not stored", render.Printable(r.key.String()), render.Bytes(r.ran.NotKept))
		}
	})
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
	case errors.As(err, &start) && b.command.slots[0] != 0 && !errors.Is(err, syscall.E2BIG):
		o.status = itemPending
		b.stop(app.Fail(start.Code, "", "%w", err))
	}
	return o
}
