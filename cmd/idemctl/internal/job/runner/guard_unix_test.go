//go:build unix

package runner

import (
	"context"
	"io"
	"os/exec"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestGuardKillsOnlyListedGroups(t *testing.T) {
	t.Parallel()
	g := startGuard(false)
	mark := func(i int) string { return "IDEM_RUN_" + t.Name() + strconv.Itoa(i) }
	var cmds [3]*exec.Cmd
	for i := range cmds {
		cmds[i] = exec.CommandContext(t.Context(), "sleep", "300")
		cmds[i].SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
		require.NoError(t, cmds[i].Start())
		g.protect(0, mark(i))
		g.protect(cmds[i].Process.Pid, mark(i))
	}
	g.release(mark(1))
	g.relieve() // the same as our death
	require.NoError(t, cmds[1].Process.Signal(syscall.SIGTERM))
	for i, want := range []string{"killed", "terminated", "killed"} {
		require.ErrorContains(t, cmds[i].Wait(), want)
	}
}

func newBatch(tb testing.TB) *Supervisor {
	tb.Helper()
	signals := CatchForBatch(tb.Context())
	tb.Cleanup(signals.Stop)
	v := NewSupervisor(signals)
	tb.Cleanup(v.Close)
	return v
}

func TestSupervisorRunsTheNamedProgram(t *testing.T) {
	t.Parallel()
	v := newBatch(t)
	for _, name := range []string{"true", "true", "false", "no-such-program", "no-such-program", "false", "true"} {
		res, err := v.Run(t.Context(), Command{Args: []string{name}, Stdout: io.Discard, Stderr: io.Discard})
		if name == "no-such-program" {
			require.ErrorIs(t, err, exec.ErrNotFound)
			continue
		}
		require.NoError(t, err)
		require.Equal(t, name == "true", res.ExitCode == 0)
	}
}

func TestSupervisorStopsGracefully(t *testing.T) {
	t.Parallel()
	v := newBatch(t)
	for _, graceful := range []bool{false, true} {
		ctx, cancel := context.WithCancelCause(t.Context())
		_, err := v.Run(ctx, Command{
			Args: sh("trap 'exit 0' TERM; echo begin; while :; do sleep 0.05; done"), Graceful: graceful, Grace: time.Minute, Stderr: io.Discard,
			Stdout: &trigger{on: "begin", do: func() { cancel(&CaughtError{Signal: syscall.SIGINT}) }},
		})
		require.Equal(t, graceful, err == nil, "error: %v", err)
	}
}
