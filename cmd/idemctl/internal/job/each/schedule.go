package each

import (
	"math"
	"runtime"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/job"
	"github.com/idembolt/idem/internal/schedule"
)

// maxJobs keeps a batch below Go's limit of threads, of which every running item takes one.
const maxJobs = 4096

// scheduleFlags specify when items start.
type scheduleFlags struct {
	jobs               int
	limit, maxFailures int
	delay, waitOthers  time.Duration
	dryRun, failFast   bool
	maxFailuresSet     bool
}

func (f *eachFlags) registerSchedule(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.VarP(jobsFlag{app.NewCountFlag("jobs", &f.jobs, 1), runtime.NumCPU()}, "jobs", "j", "run `N` items at a time, or a share of the CPUs such as 50%")
	flags.Var(secondsFlag{app.NewDurationFlag(&f.delay, 0)}, "delay", "minimum time between the starts of two items; a plain number is seconds")
	flags.BoolVarP(&f.dryRun, "dry-run", "n", false, "print the commands that would run, and change nothing")
	flags.BoolVar(&f.failFast, "fail-fast", false, "start no more items after one fails or is interrupted; with one job, wait for an item that runs elsewhere before the next")
	flags.Var(app.NewCountFlag("limit", &f.limit, schedule.NoLimit), "limit", "start at most `N` items, those that have failed twice in a row last unless --fail-fast is given; 0 starts none and reports what remains (default no limit)")
	flags.Lookup("limit").DefValue = ""
	flags.Var(app.NewCountFlag("max-failures", &f.maxFailures, 0), "max-failures", "start no more items after `N` have failed or were interrupted in this call; 0 is no limit (default: stop when 10 in a row are interrupted)")
	flags.Var(app.NewDurationFlag(&f.waitOthers, 0), "wait", "wait at most this long for items in progress elsewhere (default no limit)")
}

func (f *eachFlags) validateSchedule() error {
	if f.jobs < 1 || f.jobs > maxJobs {
		return app.Usage("--jobs must be between 1 and %d, or a share of the CPUs such as 100%%", maxJobs)
	}
	return nil
}

// schedule returns the settings of the scheduler.
func (f *eachFlags) schedule() schedule.Settings {
	s := schedule.Settings{
		Workers: f.jobs, Limit: f.limit, MaxFailures: f.maxFailures, Retries: f.retries, RetryDelay: f.retryDelay,
		Delay: f.delay, Wait: idem.UntilDeadline, DryRun: f.dryRun, FailFast: f.failFast,
		ReplaysFailures: f.ReplaysFailures(), TakesAll: f.replays(),
		StopsAtOutage: !f.maxFailuresSet && f.OnInterrupted != job.RerunInterrupted,
	}
	if f.WaitSet {
		s.Wait = f.waitOthers
	}
	return s
}

// tense chooses between the words for what a call does and for what a dry run would do.
func (f *scheduleFlags) tense(does, would string) string {
	if f.dryRun {
		return would
	}
	return does
}

// jobsFlag is a count that also accepts a percentage of the CPUs, which it rounds up.
type jobsFlag struct {
	pflag.Value
	cpus int
}

// Set implements pflag.Value.
func (f jobsFlag) Set(text string) error {
	count := text
	if number, ok := strings.CutSuffix(text, "%"); ok {
		if percent, ok := plainNumber(number); ok {
			count = strconv.Itoa(int(min(math.Ceil(float64(f.cpus)*percent/100), maxJobs)))
		}
	}
	if f.Value.Set(count) != nil {
		return app.WrongValue("--jobs: %q is not a positive integer or a share of the CPUs such as 50%%", text)
	}
	return nil
}

// secondsFlag is a duration that also accepts a plain number of seconds.
type secondsFlag struct{ pflag.Value }

// Set implements pflag.Value.
func (f secondsFlag) Set(text string) error {
	if _, ok := plainNumber(text); ok {
		text += "s"
	}
	return f.Value.Set(text)
}

// plainNumber parses digits with an optional decimal point.
func plainNumber(text string) (float64, bool) {
	n, err := strconv.ParseFloat(text, 64)
	return n, err == nil && strings.Trim(text, "0123456789.") == ""
}
