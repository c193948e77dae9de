package run

import (
	"bytes"
	"errors"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/job"
	"github.com/idembolt/idem/cmd/idemctl/internal/job/runner"
	"github.com/idembolt/idem/internal/result"
)

// What scripts cannot bring about: every error has its outcome and exit code.
func TestRunJudge(t *testing.T) {
	t.Parallel()
	key := idem.Key{Scope: "run", ID: "a b"}
	disk := errors.New("the disk is gone")
	cut := &runner.CutShortError{Why: "was killed by SIGKILL"}
	code := func(n int) *int { return &n }
	tests := []struct {
		name string
		res  runner.Result
		err  error
		want runOutcome
		says string
	}{
		{"not recorded", runner.Result{}, &idem.NotRecordedError{Key: key, Store: disk},
			runOutcome{Outcome: outcomeError, ExitCode: 125, CommandExitCode: code(0)}, "THE COMMAND RAN (exit 0), BUT THAT WAS NOT RECORDED"},
		{"succeeded and not recorded", runner.Result{}, &idem.NotRecordedError{Key: key, Store: disk},
			runOutcome{Outcome: outcomeError, ExitCode: 125, CommandExitCode: code(0)}, "record that:\n  idemctl resolve 'run/a b' --completed"},
		{"failed and not released", runner.Result{Command: result.Command{ExitCode: 3}}, &idem.NotRecordedError{Key: key, Store: disk, Func: &job.CommandError{Code: 3}},
			runOutcome{Outcome: outcomeError, ExitCode: 125, CommandExitCode: code(3)}, "resolve 'run/a b' --retry"},
		{"killed and not recorded", runner.Result{Command: result.Command{ExitCode: 137}}, &idem.NotRecordedError{Key: key, Store: disk, Func: cut},
			runOutcome{Outcome: outcomeError, ExitCode: 125, CommandExitCode: code(137)}, "the disk is gone"},
		{"store", runner.Result{}, fmt.Errorf("claim: %w", idem.ErrFull), runOutcome{Outcome: outcomeError, ExitCode: 125}, "store is full"},
		{"value not kept", runner.Result{}, idem.ErrValueNotKept, runOutcome{Outcome: outcomeError, ExitCode: 125}, "not kept"},
		{"locked", runner.Result{}, fmt.Errorf("claim: %w", &idem.LockedError{Path: "x.db", PID: 7}),
			runOutcome{Outcome: outcomeLocked, ExitCode: 6}, "x.db is locked by pid 7"},
		{"too many parts", runner.Result{}, idem.ErrInvalidInput, runOutcome{Outcome: outcomeError, ExitCode: 2}, "invalid input"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			var said bytes.Buffer
			signals := runner.Catch(t.Context())
			defer signals.Stop()
			r := &onceRun{Call: job.Call{App: &app.App{Err: &said}, Key: key}, signals: signals}
			got := r.judge(idem.Result[runner.Result]{Value: tt.res}, tt.err)
			require.NotEmpty(t, got.Error)
			require.Contains(t, said.String(), "idemctl: "+got.Error+"\n", "the result file says what was printed")
			got.Error = ""
			require.Equal(t, tt.want, got)
			require.Contains(t, said.String(), tt.says)
		})
	}
}
