package job

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/job/runner"
	"github.com/idembolt/idem/internal/core/retry"
	"github.com/idembolt/idem/internal/platform/flush"
	"github.com/idembolt/idem/internal/result"
)

// outcomeFlags specify what the end of a command means for its key.
type outcomeFlags struct {
	done, retry, unknown exitCodes
	graceful             bool
}

func (f *outcomeFlags) register(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.Var(&f.done, "done-codes", "exit `CODES` besides 0 that mean the work is done, such as 1,20-24")
	flags.Var(&f.retry, "retry-codes", "exit `CODES` that always mean the command may run again")
	flags.Var(&f.unknown, "unknown-codes", "exit `CODES` besides 124 and 129-159 that mean the outcome is unknown")
	flags.BoolVar(&f.graceful, "graceful", false, "the command finishes cleanly on a signal: trust its exit code")
}

func (f *outcomeFlags) validate() error {
	if f.retry.has(0) || f.unknown.has(0) {
		return app.Usage("exit code 0 always means done: remove it from --retry-codes and --unknown-codes")
	}
	for _, r := range slices.Concat(f.done, f.retry, f.unknown) { // an overlap includes the start of a range
		if done, retry, unknown := f.done.has(r.from), f.retry.has(r.from), f.unknown.has(r.from); done && retry || unknown && (done || retry) {
			return app.Usage("exit code %d has two meanings: list it in only one of --done-codes, --retry-codes and --unknown-codes", r.from)
		}
	}
	return nil
}

// check turns what the runner returned into the error of the attempt: nil if the work is
// done, *CommandError if it failed, *runner.CutShortError if its outcome is unknown.
func (f *outcomeFlags) check(res runner.Result, err error) error {
	switch code := res.ExitCode; {
	case err != nil, code == 0, f.done.has(code):
		return err
	case f.unknown.has(code):
		return &runner.CutShortError{Why: fmt.Sprintf("ended with exit code %d, one of --unknown-codes", code)}
	case retry.CutShortBy(code) != "" && !f.retry.has(code):
		return &runner.CutShortError{Why: fmt.Sprintf("ended with exit code %d, which reports %s", code, retry.CutShortBy(code))}
	default:
		return &CommandError{Code: code, lastLine: res.LastLine}
	}
}

// judge applies --on-failure and --give-up-after to the error of check. It also returns the count of failed calls to store. A success
// clears that count, and an outcome that does not count passes it on.
func (r *Call) judge(res runner.Result, runErr error) (failedCalls int, err error) {
	err = r.Flags.outcomes.check(res, runErr)
	if err == nil {
		return 0, nil
	}
	failed, ok := errors.AsType[*CommandError](err)
	if !ok || r.WillRetry || r.Flags.outcomes.retry.has(failed.Code) {
		return r.failedCalls, err
	}
	if r.Flags.giveUpAfter == 0 {
		failed.permanent = r.Flags.OnFailure == ReplayFailure
		return r.failedCalls, failed
	}
	failedCalls = r.failedCalls + 1
	failed.permanent = failedCalls >= r.Flags.giveUpAfter
	return failedCalls, failed
}

// carriedFailures returns the count of failed calls that an attempt takes over from rec. One that replaces a result starts afresh.
func carriedFailures(rec *idem.Record) int {
	res, ok := result.OfCommand(rec)
	if !ok || Finished(rec) {
		return 0
	}
	return res.FailedCalls
}

// outcomeOf classifies an error of Keep. After any other error the command did not start.
func outcomeOf(err error) idem.Outcome {
	var cut *runner.CutShortError
	var unflushed *flush.Error
	var failed *CommandError
	switch {
	case errors.As(err, &cut), errors.As(err, &unflushed):
		return idem.OutcomeUnknown
	case errors.As(err, &failed) && failed.permanent:
		return idem.OutcomePermanent
	}
	return idem.OutcomeNothing
}

// exitCodes is a flag that lists exit codes and ranges of them.
type exitCodes []codeRange

type codeRange struct{ from, to int }

func (c *exitCodes) has(code int) bool {
	return slices.ContainsFunc(*c, func(r codeRange) bool { return r.from <= code && code <= r.to })
}

// Set adds a list such as "1,20-24".
func (c *exitCodes) Set(list string) error {
	for item := range strings.SplitSeq(list, ",") {
		first, last, isRange := strings.Cut(strings.TrimSpace(item), "-")
		if !isRange {
			last = first
		}
		from, fromErr := strconv.Atoi(first)
		to, toErr := strconv.Atoi(last)
		if fromErr != nil || toErr != nil || from > to || to > runner.MaxExitCode {
			return fmt.Errorf("expected exit codes up to %d or ranges of them, such as 1,20-24", runner.MaxExitCode)
		}
		*c = append(*c, codeRange{from, to})
	}
	return nil
}

// String returns the list in a form that Set accepts.
func (c *exitCodes) String() string {
	var items []string
	for _, r := range *c {
		items = append(items, fmt.Sprintf("%d-%d", r.from, r.to))
	}
	return strings.Join(items, ",")
}

// Type names the value in the help.
func (*exitCodes) Type() string { return "codes" }

// SucceededUnrecorded reports whether a command did its work, and its key, which no other attempt is known to have taken, lacks that outcome.
func SucceededUnrecorded(err error) bool {
	notRecorded, ok := errors.AsType[*idem.NotRecordedError](err)
	return ok && notRecorded.Func == nil && !errors.Is(notRecorded.Store, idem.ErrLeaseLost)
}

// LostClaim reports whether an attempt that ended with err has left no record that keeps the next call from running, as after a
// failover that lost its claim.
func (r *Call) LostClaim(err error) bool {
	if !errors.Is(err, idem.ErrLeaseLost) {
		return false
	}
	ctx, cancel := context.WithTimeout(context.Background(), r.App.Flags.LockTimeout+time.Second)
	defer cancel()
	rec, err := r.Store.Get(ctx, r.Key)
	return errors.Is(err, idem.ErrNotFound) || err == nil && rec.Resume && ActionOn(r.Store, &rec).Retries()
}

// CompletionHelp prints the commands that resolve such keys. Even --quiet does not omit them: no later call knows the outcome.
func CompletionHelp(a *app.App, keys ...idem.Key) {
	_, _ = fmt.Fprintln(a.Err, "This work succeeded, so do not retry it. When the store is available and lists it as interrupted, record that:")
	for _, key := range keys {
		_, _ = fmt.Fprintln(a.Err, "  "+a.KeyHint("resolve", key, "--completed --reason 'succeeded, but was not recorded'"))
	}
}
