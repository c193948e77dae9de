//go:build unix

package each

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/job"
	"github.com/idembolt/idem/cmd/idemctl/internal/job/runner"
)

// waitNotice is a standard error that acts when the call reports that it waits.
type waitNotice struct {
	strings.Builder
	then func()
}

func (w *waitNotice) Write(p []byte) (int, error) {
	if strings.Contains(string(p), "waiting for 1 item") {
		w.then()
	}
	return w.Builder.Write(p)
}

func appIn(dir string, stderr io.Writer) *app.App {
	return &app.App{
		In: strings.NewReader("held\nfree\n"), Out: io.Discard, Err: stderr, Getenv: func(string) string { return "" },
		Flags: app.GlobalFlags{DB: filepath.Join(dir, "idem.db"), LockTimeout: time.Minute},
	}
}

// holdItem runs the item "held" in another call, until the returned function ends it with outcome.
func holdItem(t *testing.T, dir string, f *eachFlags, outcome error) func() {
	t.Helper()
	other := &job.Call{App: appIn(dir, io.Discard), Flags: f.Flags}
	g, err := other.Open(t.Context())
	require.NoError(t, err)
	started, finish := make(chan struct{}), make(chan struct{})
	var running sync.WaitGroup
	running.Go(func() {
		defer other.App.Close()
		_, _ = idem.Do(t.Context(), g, f.key(item{id: "held"}), idem.Parts{}, func(context.Context, *idem.Attempt) (runner.Result, error) {
			close(started)
			<-finish
			return runner.Result{}, outcome
		})
	})
	<-started
	end := sync.OnceFunc(func() { close(finish); running.Wait() })
	t.Cleanup(end)
	return end
}

func TestAwaitedItemAfterItsPeriod(t *testing.T) {
	const ended, open = -time.Hour, time.Hour
	hung, failed := &runner.CutShortError{Why: "timed out"}, &job.CommandError{Code: 3}
	for _, tt := range []struct {
		name, args string
		period     time.Duration
		outcome    error
		code       int
		ran, says  string
	}{
		{name: "healthy", period: ended, ran: "free", says: "1 completed, 1 skipped"},
		{name: "hung", period: ended, outcome: hung, code: 76, ran: "free", says: "timed out"},
		{name: "failed", args: "--retries 2", period: ended, outcome: failed, code: 1, ran: "free", says: "exit code 3"},
		{name: "hung step", args: "--fail-fast", period: ended, outcome: hung, code: 76, says: "1 not started"},
		{name: "hung within the period", period: open, outcome: hung, ran: "free held", says: "2 completed"},
		{name: "given up", period: open, outcome: idem.Permanent(errors.New("no")), code: 1, ran: "free", says: "permanent for its period"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			dir, effects := t.TempDir(), t.TempDir()
			f := periodicFlags(t, tt.period, "--accept-command --on-interrupted rerun "+tt.args)
			said := &waitNotice{then: holdItem(t, dir, f, tt.outcome)}
			var exit *app.ExitError
			require.ErrorAs(t, runBatch(t.Context(), appIn(dir, said), app.Printer{}, *f, []string{"mkdir", effects + "/{}"}), &exit)
			require.Equal(t, tt.code, exit.Code, "%v\n%s", exit.Err, said)
			require.Contains(t, said.String(), tt.says)
			require.NotContains(t, said.String(), "purge")
			require.Equal(t, tt.period == ended && tt.code != 0, strings.Contains(said.String(), "no later call"))
			entries, err := os.ReadDir(effects)
			require.NoError(t, err)
			var ran []string
			for _, entry := range entries {
				ran = append(ran, entry.Name())
			}
			require.Equal(t, tt.ran, strings.Join(ran, " "))
		})
	}
}

// periodicFlags returns the flags of a call that begins at an offset from now.
func periodicFlags(t *testing.T, offset time.Duration, args string) *eachFlags {
	t.Helper()
	f, a, cmd := new(eachFlags), &app.App{Getenv: func(string) string { return "" }}, new(cobra.Command)
	f.register(a, cmd)
	require.NoError(t, cmd.ParseFlags(strings.Fields("--scope dump --once-per hour --tz UTC "+args)))
	f.WaitSet, f.RetentionSet = cmd.Flags().Changed("wait"), cmd.Flags().Changed("retention")
	require.NoError(t, f.beginPeriod(a, time.Now().Add(offset)))
	return f
}
