package job

import (
	"errors"
	"time"

	"github.com/spf13/cobra"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/internal/convention/expiry"
)

// Flags are the flags that run and each share.
type Flags struct {
	SyncFlags

	Scope         string
	Retention     time.Duration
	Lease         time.Duration
	Timeout       time.Duration
	Wait          time.Duration
	Backoff       time.Duration
	OnFailure     string
	OnInterrupted string
	OnChange      string
	Inputs        []string
	RetentionSet  bool // by the user
	WaitSet       bool
	LeaseSet      bool
	Sliding       bool // a new record gets the slack of a renewal

	PeriodEnv []string // passes the period of --once-per on to nested calls

	outcomes    outcomeFlags
	maxOutput   int64
	giveUpAfter int // 0 means never

	retainsByDefault bool
}

// The values of --on-failure, --on-interrupted and --on-change.
const (
	RetryFailure     = "retry"
	ReplayFailure    = "replay"
	failInterrupted  = "fail"
	RerunInterrupted = "rerun"
	failChange       = "fail"
	RerunChange      = "rerun"
	AcceptChange     = "accept"
)

const (
	defaultMaxOutput = 64 << 20
	mostOutput       = 1 << 30
)

// FlagVariant is where the flags that run and each share differ between the two.
type FlagVariant struct {
	RetentionUsage string
	Changed        string // completes "WHAT to do" in the usage of --on-change
}

// RegisterShared adds the flags that run and each share.
func (f *Flags) RegisterShared(cmd *cobra.Command, v FlagVariant) {
	flags := cmd.Flags()
	flags.Var(app.NewDurationFlag(&f.Timeout, 0), "timeout", "send the command SIGTERM after this time, then SIGKILL 5s later")
	app.AddChoice(cmd, "on-failure", &f.OnFailure, RetryFailure, "`WHAT` later calls do about a failed command: retry, or replay the failure", RetryFailure, ReplayFailure)
	flags.Var(app.NewCountFlag("give-up-after", &f.giveUpAfter, 0), "give-up-after", "replay a key's failure once `N` calls have failed, not counting --retry-codes (default 0, never)")
	flags.Var(app.NewDurationFlag(&f.Backoff, 0), "backoff",
		"skip a failed key until it is due, and exit with 75; its wait doubles with each failure in a row, from about a minute up to `MAX`")
	app.AddChoice(cmd, "on-interrupted", &f.OnInterrupted, failInterrupted, "`WHAT` to do about an interrupted run: fail, or rerun if running twice does no harm",
		failInterrupted, RerunInterrupted)
	f.outcomes.register(cmd)
	flags.StringArrayVar(&f.Inputs, "input", nil, "a `FILE` or directory whose content must be the same in later calls; may be repeated")
	f.registerSync(cmd)
	app.AddChoice(cmd, "on-change", &f.OnChange, failChange, "`WHAT` to do "+v.Changed, failChange, RerunChange, AcceptChange)
	flags.Var(app.NewDurationFlag(&f.Retention, expiry.JobRetention), "retention", v.RetentionUsage)
	flags.Lookup("retention").DefValue = "" // the usage has the whole rule
	flags.Var(app.NewSizeFlag(&f.maxOutput, defaultMaxOutput), "max-output", "maximum output to store per command, up to 1GiB")
	flags.Var(app.NewDurationFlag(&f.Lease, idem.Orders.Lease), "lease",
		"how long a job keeps its key without a renewal, even if its process is alive; on a server, the default is at least twice session_timeout")
}

// NeedsCommand rejects a call that names no command.
func NeedsCommand(_ *cobra.Command, args []string) error {
	if len(args) == 0 {
		return app.Usage("no command is given: it comes after --")
	}
	return nil
}

func (f *Flags) policy() idem.Policy {
	p := idem.Orders // a preset, so that the guard may extend its lease
	if f.LeaseSet {
		p = idem.Policy{Lease: f.Lease}
	}
	p.Retention, p.RetryWindow = f.Retention, 0
	if f.OnInterrupted == RerunInterrupted {
		p.OnInterrupted = idem.Rerun()
	}
	return p
}

// ReplaysFailures reports whether the flags can make a command's failure permanent.
func (f *Flags) ReplaysFailures() bool { return f.OnFailure == ReplayFailure || f.giveUpAfter > 0 }

// CanReplay reports whether --on-failure replay or --give-up-after would apply to an attempt that
// ended with err.
func (f *Flags) CanReplay(err error) bool {
	failed, ok := errors.AsType[*CommandError](err)
	return ok && !f.outcomes.retry.has(failed.Code)
}

// Extend moves the expiry of rec if the user has passed a longer --retention, and reports whether it did. That retention counts
// from the end of the run, so repeating a call extends nothing.
func (f *Flags) Extend(rec *idem.Record) bool {
	wanted := rec.UpdatedAt.Add(f.Retention).Truncate(time.Microsecond)
	return f.RetentionSet && rec.Retain(wanted)
}

// Validate checks what the flags' own syntax does not.
func (f *Flags) Validate() error {
	if f.maxOutput > mostOutput {
		return app.Usage("invalid --max-output: at most 1GiB can be kept")
	}
	if f.giveUpAfter > 0 && f.OnFailure == ReplayFailure {
		return app.Usage("--give-up-after cannot be combined with --on-failure replay, which gives up after the first failure: remove one of them")
	}
	if f.Backoff != 0 && (f.Backoff < idem.MinRetention || f.Backoff > idem.MaxRetention) {
		return app.Usage("invalid --backoff: the longest wait must be from %s to five years, such as 1h", idem.MinRetention)
	}
	if err := f.validateSync(); err != nil {
		return err
	}
	if err := f.policy().Validate(); err != nil {
		return app.Usage("%w", err)
	}
	return f.outcomes.validate()
}
