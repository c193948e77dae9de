//go:build unix

package run

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/job"
	"github.com/idembolt/idem/cmd/idemctl/internal/job/runner"
	"github.com/idembolt/idem/internal/platform/flush"
)

// waitNotice is a standard error that acts when the call reports that it waits.
type waitNotice struct {
	strings.Builder
	then func()
}

func (w *waitNotice) Write(p []byte) (int, error) {
	if strings.Contains(string(p), "waiting up to") {
		w.then()
	}
	return w.Builder.Write(p)
}

// overlap is today's call while an earlier one holds a key.
type overlap struct {
	*onceRun
	finishEarlier, cancel func()
	outcome               error // of the earlier call
}

func newOverlap(t *testing.T, held string, stderr io.Writer, signals *runner.Signals) *overlap {
	t.Helper()
	dir := t.TempDir()
	a := &app.App{
		Out: io.Discard, Err: stderr, Getenv: func(string) string { return "" },
		Flags: app.GlobalFlags{DB: filepath.Join(dir, "idem.db"), LockTimeout: time.Minute},
	}
	r := &onceRun{
		Call: job.Call{
			App: a, Key: idem.Key{Scope: "run", ID: "job@2001-01-02@UTC"}, Argv: []string{"mkdir", filepath.Join(dir, "ran")},
			Flags: job.Flags{Retention: time.Hour, Lease: time.Hour}, Files: flush.NewGroup(nil),
		},
		flags:   runFlags{key: "job"},
		signals: signals,
	}
	r.flags.period.End = time.Now().Add(time.Hour)
	t.Cleanup(func() { a.Close() })
	g, err := r.Open(t.Context())
	require.NoError(t, err)
	o := &overlap{onceRun: r}
	started, finish, ended := make(chan struct{}), make(chan struct{}), make(chan error, 1)
	go func() {
		_, err := idem.Do(context.Background(), g, idem.Key{Scope: "run", ID: held}, job.ArgvInput(r.Argv), func(context.Context, *idem.Attempt) (runner.Result, error) {
			close(started)
			<-finish
			return runner.Result{}, o.outcome
		})
		ended <- err
	}()
	<-started
	o.finishEarlier = sync.OnceFunc(func() { close(finish); require.ErrorIs(t, <-ended, o.outcome) })
	t.Cleanup(o.finishEarlier)
	return o
}

func catchSignals(t *testing.T) *runner.Signals {
	t.Helper()
	signals := runner.Catch(context.Background())
	t.Cleanup(signals.Finish)
	return signals
}

func TestAwaitedKeyAfterItsPeriod(t *testing.T) {
	const ended, open = time.Second, time.Hour
	hung := &runner.CutShortError{Why: "timed out"}
	for _, tt := range []struct {
		name    string
		left    time.Duration // of the period
		outcome error
		code    int
		says    string
	}{
		{"healthy", ended, nil, 0, "replayed"},
		{"hung", ended, hung, 76, "no later call"},
		{"failed", ended, &job.CommandError{Code: 3}, 75, "exit code 3"},
		{"hung within the period", open, hung, 127, "cannot run"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			signals := catchSignals(t)
			synctest.Test(t, func(t *testing.T) {
				var said strings.Builder
				o := newOverlap(t, "job@2001-01-02@UTC", &said, signals)
				o.outcome, o.Flags.OnInterrupted = tt.outcome, job.RerunInterrupted
				o.flags.Wait, o.flags.period.End = time.Hour, time.Now().Add(tt.left)
				t.Setenv("PATH", t.TempDir()) // starting the command gives exit code 127
				time.AfterFunc(2*ended, o.finishEarlier)
				outcome := o.report(o.once(t.Context()))
				require.Equal(t, tt.code, outcome.ExitCode, said.String())
				require.Contains(t, said.String(), tt.says)
			})
		})
	}
}

func TestOvertakenCallDoesNotRun(t *testing.T) {
	for name, held := range map[string]string{"own key": "job@2001-01-02@UTC", "another period": "job@2001-01-01@UTC"} {
		t.Run(name, func(t *testing.T) {
			signals := catchSignals(t)
			synctest.Test(t, func(t *testing.T) {
				var said strings.Builder
				o := newOverlap(t, held, &said, signals)
				g, err := o.Guard()
				require.NoError(t, err)
				o.flags.OnChange = job.RerunChange
				if held == o.Key.ID {
					o.flags.Wait = time.Hour
				}
				t.Setenv("PATH", t.TempDir()) // starting the command gives exit code 127
				newer := make(chan error, 1)
				time.AfterFunc(10*time.Second+time.Microsecond, func() { // between two polls
					o.finishEarlier()
					_, err := idem.Do(t.Context(), g, o.Key, job.ArgvInput([]string{"newer"}),
						func(context.Context, *idem.Attempt) (runner.Result, error) { return runner.Result{}, nil }, idem.WithRerunOnChange())
					newer <- err
				})
				outcome := o.report(o.once(t.Context()))
				require.NoError(t, <-newer)
				require.Equal(t, 78, outcome.ExitCode, said.String())
				require.Equal(t, "overtaken", outcome.Outcome)
			})
		})
	}
}

func TestAdviceMarksNoLaterPeriod(t *testing.T) {
	var said strings.Builder
	r := &onceRun{Call: job.Call{App: &app.App{Err: &said}, Key: idem.Key{Scope: "run", ID: "job@2001-01-02@UTC"}}}
	r.flags.Retention, r.flags.period.End = time.Hour, time.Now().Add(time.Hour)
	r.mismatch(&idem.MismatchError{})
	require.NotContains(t, said.String(), "--mark-done")
	require.Contains(t, r.lostClaimAdvice(), "--key job@2001-01-02@UTC --retention 1h0m0s, and without --once-per")
	r.flags.period.End = time.Now()
	require.NotRegexp(t, "--mark-done|next call", r.lostClaimAdvice())
}

func TestWaitsForAnotherPeriod(t *testing.T) {
	const yesterday, today = "job@2001-01-01@UTC", "job@2001-01-02@UTC"
	endPeriod := func(o *overlap) { o.flags.period.End = time.Now(); o.finishEarlier() }
	for _, tt := range []struct {
		name, held   string
		before       func(*overlap)
		whileWaiting func(*overlap) // nil if the call must not wait
		code         int
		message      string
	}{
		{name: "by default", held: yesterday, whileWaiting: func(o *overlap) { o.finishEarlier() }},
		{name: "not with --wait 0", held: yesterday, before: func(o *overlap) { o.flags.WaitSet = true }, code: 75, message: "did not run"},
		{name: "not for its own period", held: today, code: 75, message: "in progress elsewhere"},
		{name: "until it is cancelled", held: yesterday, whileWaiting: func(o *overlap) { o.cancel() }, code: 75, message: "in progress elsewhere"},
		{name: "its turn comes too late", held: yesterday, whileWaiting: endPeriod, code: 75, message: "the period ended"},
		{
			name: "--wait does not outlast the period", held: yesterday, code: 75, message: "in progress elsewhere",
			before: func(o *overlap) { o.flags.Wait, o.flags.WaitSet, o.flags.period.End = time.Hour, true, time.Now() },
		},
		{name: "a call at the last moment runs", held: yesterday, before: endPeriod},
	} {
		t.Run(tt.name, func(t *testing.T) {
			stderr := new(waitNotice)
			o := newOverlap(t, tt.held, stderr, catchSignals(t))
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			o.cancel, stderr.then = cancel, func() {
				require.NotNil(t, tt.whileWaiting, "the call waits")
				tt.whileWaiting(o)
			}
			if tt.before != nil {
				tt.before(o)
			}
			outcome := o.report(o.once(ctx))
			require.Equal(t, tt.code, outcome.ExitCode, stderr.String())
			require.Contains(t, outcome.Error, tt.message)
			require.Equal(t, tt.whileWaiting != nil, strings.Contains(stderr.String(), "waiting up to"))
			_, err := os.Stat(o.Argv[1])
			require.Equal(t, tt.code == 0, err == nil, "whether the command ran")
			require.Equal(t, tt.code != 0, outcome.Outcome == outcomeInProgress)
		})
	}
}
