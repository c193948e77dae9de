package runonce

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/items"
	"github.com/idembolt/idem/cmd/idemctl/internal/records"
	"github.com/idembolt/idem/cmd/idemctl/internal/render"
	"github.com/idembolt/idem/cmd/idemctl/internal/runner"
	"github.com/idembolt/idem/internal/inspect/walltime"
)

const (
	defaultEachRetention = 30 * 24 * time.Hour
	// maxJobs keeps a batch below Go's limit of threads, of which every running item takes one.
	maxJobs = 4096
)

const eachText = `Runs a command once per item of a list. Calling it again skips completed items,
retries failed ones and reports interrupted ones.

Items are the lines of standard input or --file. The item replaces {} in the
arguments, or is appended if there is none; it is never split or given to a
shell as code. Its key is SCOPE/ITEM, so the list may grow or be reordered, and
concurrent calls share the work.

An item's output is printed when the item ends, and stored for idemctl get. With
-o json, it goes to standard error and the summary to standard output.

The first Ctrl-C or SIGTERM lets the running items finish and starts no more.
The second stops them, which leaves them interrupted.

--lock-timeout defaults to 30s.

Exit codes:`

func eachHelp() string {
	text := eachText
	for _, c := range app.EachExitCodes() {
		text += fmt.Sprintf("\n  %-4d %s", c.Code, c.Meaning)
	}
	return text
}

// eachFlags are the flags of each.
type eachFlags struct {
	runFlags
	file                   string
	jobs, retries          int
	retryDelay, waitOthers time.Duration
	null, dryRun, failFast bool
	acceptCommand          bool
}

func newEachCommand(a *app.App) *cobra.Command {
	var f eachFlags
	cmd := &cobra.Command{
		Use:     "each --scope SCOPE [flags] -- COMMAND [ARG...]",
		Short:   "Run a command once per input item, resumably",
		GroupID: app.GroupRun,
		Args:    needsCommand,
		Long:    eachHelp(),
		Example: `  idemctl each --scope import -j 8 --file files.txt -- ./import.sh {}
  idemctl each --scope fetch --file urls.txt --retries 3 -- curl -fsSO {}`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if !cmd.Flags().Changed("lock-timeout") {
				a.Flags.LockTimeout = heldTime
			}
			if !cmd.Flags().Changed("wait") {
				f.waitOthers = math.MaxInt64
			}
			return each(cmd.Context(), a, f, args)
		},
	}
	f.register(a, cmd)
	return cmd
}

func (f *eachFlags) register(a *app.App, cmd *cobra.Command) {
	f.lease, f.onFailure = defaultRunLease, retryFailure
	flags := cmd.Flags()
	flags.SortFlags = false
	flags.SetInterspersed(false)
	flags.StringVar(&f.scope, "scope", "", "`SCOPE` of the keys, which names the job (required)")
	flags.VarP(app.NewTextFlag("file", &f.file), "file", "a", "read the items from `FILE` instead of standard input")
	flags.BoolVarP(&f.null, "null", "0", false, "items are separated by NUL, as from find -print0")
	flags.VarP(app.NewCountFlag("jobs", &f.jobs, 1), "jobs", "j", "run `N` items at a time")
	flags.BoolVarP(&f.dryRun, "dry-run", "n", false, "print the commands that would run, and change nothing")
	flags.BoolVar(&f.acceptCommand, "accept-command", false, "continue the scope with a changed command; completed items stay completed")
	flags.Var(app.NewCountFlag("retries", &f.retries, 0), "retries", "retry a failed item up to `N` times")
	flags.Var(app.NewDurationFlag(&f.retryDelay, time.Second), "retry-delay", "delay before the first retry; it doubles up to 5m")
	flags.BoolVar(&f.failFast, "fail-fast", false, "start no more items after one fails or is interrupted")
	flags.Var(app.NewDurationFlag(&f.timeout, 0), "timeout", "send an item SIGTERM after this time, then SIGKILL 5s later")
	flags.Var(app.NewDurationFlag(&f.waitOthers, 0), "wait", "wait at most this long for items in progress elsewhere (default no limit)")
	app.AddChoice(cmd, "on-interrupted", &f.onInterrupted, failInterrupted, "`WHAT` to do about an interrupted item: fail, or rerun if running twice does no harm",
		failInterrupted, rerunInterrupted)
	f.outcomes.register(cmd)
	flags.Var(app.NewDurationFlag(&f.retention, defaultEachRetention), "retention", "how long to remember an item after it ran")
	flags.Lookup("retention").DefValue = "30d"
	flags.Var(app.NewSizeFlag(&f.maxOutput, defaultMaxOutput), "max-output", "maximum output to store per item, up to 1GiB")
	_ = cmd.RegisterFlagCompletionFunc("scope", records.CompleteScopes(a))
}

func (f *eachFlags) validate() error {
	switch {
	case f.scope == "":
		return app.Usage("--scope is required: name the job, as in --scope import")
	case f.jobs < 1 || f.jobs > maxJobs:
		return app.Usage("--jobs must be between 1 and %d", maxJobs)
	}
	item := f.runFlags
	item.key = "ITEM"
	if err := item.validate(); err != nil {
		return err
	}
	return idem.Key{Scope: f.scope, ID: item.key}.Validate()
}

// each is the command.
func each(ctx context.Context, a *app.App, f eachFlags, argv []string) error {
	pr, err := a.NewPrinter("each")
	if err != nil {
		return err
	}
	if err := f.validate(); err != nil {
		return err
	}
	b := &batch{app: a, flags: f, report: newEachReport(a, f.scope, pr.IsJSON()), taken: map[itemHash]struct{}{}}
	if b.command, err = newTemplate(argv); err != nil {
		return err
	}
	list := a.In
	if f.file != "" && f.file != "-" {
		file, err := os.Open(f.file)
		if err != nil {
			return app.Usage("--file: %w", err)
		}
		defer func() { _ = file.Close() }()
		list = file
	} else if render.IsTTY(list) {
		return app.Usage("no list is given: pipe the items into idemctl each, or pass --file")
	}

	running, abort := context.WithCancelCause(context.WithoutCancel(ctx))
	defer abort(nil)
	b.starting, b.stop = context.WithCancelCause(running)
	release := b.catchSignals(abort)
	if ctx.Err() != nil { // a signal that came before
		_ = release()
		return context.Cause(ctx)
	}
	owner := &onceRun{app: a, flags: f.runFlags}
	if err := b.open(b.starting, owner); err != nil {
		b.stop(err)
	} else {
		b.process(running, list, render.IsTTY(a.Err) && a.Getenv("TERM") != "dumb" && !a.Flags.Quiet)
	}
	owner.tidy()
	if caught := release(); caught != nil {
		code := a.Report(ctx, b.conclude(pr, app.Fail(caught.ExitCode(), "the same command again to resume", "%w", caught)))
		if caught.Signal == os.Interrupt {
			a.Close()
			runner.Interrupt()
		}
		return app.Silent(code)
	}
	return b.conclude(pr, context.Cause(b.starting))
}

// open gets the store and the guard, and checks the command. A dry run only reads, and creates no store.
func (b *batch) open(ctx context.Context, owner *onceRun) (err error) {
	if !b.flags.dryRun {
		if b.guard, err = owner.open(ctx); err != nil {
			return err
		}
		b.store = owner.store
		return b.admitCommand(ctx)
	}
	store, err := b.app.Open(ctx, app.Read|app.Shared)
	if errors.Is(err, app.ErrNoStore) {
		return nil
	} else if err != nil {
		return err
	}
	b.store = store
	return b.checkCommand(ctx)
}

// conclude prints the summary and returns the exit code. cause is what stopped the batch, or nil.
func (b *batch) conclude(pr app.Printer, cause error) error {
	s := &b.report.sum
	exit := &app.ExitError{Code: app.ExitRunFailure, Err: cause}
	var locked *idem.LockedError
	switch {
	case cause == nil || errors.Is(cause, errFailFast):
		exit = &app.ExitError{Code: s.exitCode()}
	case errors.As(cause, &exit):
	case errors.As(cause, &locked):
		exit.Code, exit.Try = app.ExitLocked, app.LockedHint(locked)
	case errors.Is(cause, items.ErrInvalid):
		exit.Code = app.ExitUsage
	}
	s.Stopped, s.ExitCode = cause != nil, exit.Code
	if exit.Err != nil {
		s.Error = exit.Error()
	}
	if s.FirstExpiry != nil {
		walltime.Measure(b.store).Convert(s.FirstExpiry)
	}
	if !pr.IsJSON() {
		s.describe(b.app, pr)
	} else if err := pr.WriteJSON(b.app.Out, s); err != nil && exit.Code == app.ExitOK {
		return app.Fail(app.ExitRunUnwritten, "", "the summary could not be written: %w", err)
	}
	return exit
}
