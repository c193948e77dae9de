//go:build unix

package runner

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/result"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// run runs a script, with a recorder of what it prints.
func run(t *testing.T, c Command) (res Result, out, errOut string, err error) {
	t.Helper()
	var o, e bytes.Buffer
	c.Stdout, c.Stderr = &o, &e
	res, err = Run(t.Context(), c, Catch(t.Context()))
	return res, o.String(), e.String(), err
}

func sh(script string, args ...string) []string {
	return append([]string{"/bin/sh", "-c", script, "sh"}, args...)
}

// timeOut runs a script that prints something and takes longer than its time. If that was over before the script had begun, it gets more.
func timeOut(t *testing.T, script string, grace time.Duration) (res Result, out string, err error) {
	t.Helper()
	for timeout := time.Second; out == "" && timeout < time.Minute; timeout *= 4 {
		res, out, _, err = run(t, Command{Args: sh(script), Timeout: timeout, Grace: grace})
	}
	return res, out, err
}

func TestRunOutputAndCode(t *testing.T) {
	t.Parallel()
	res, out, errOut, err := run(t, Command{
		Args: sh("cat; echo out; echo $VARIABLE >&2; exit 7"), Stdin: strings.NewReader("in\n"),
		Env: []string{"VARIABLE=value"}, Keep: 100,
	})
	require.NoError(t, err)
	require.Equal(t, 7, res.ExitCode)
	require.Equal(t, "in\nout\n", out)
	require.Equal(t, "value\n", errOut)
	require.NoError(t, res.Unwritten)
	require.Positive(t, res.Duration)
	require.WithinDuration(t, time.Now(), res.StartedAt, time.Minute)

	var again, againErr bytes.Buffer
	require.NoError(t, res.ReadOutput(t.Context(), nil, idem.Key{}, NewPrinter(&again, &againErr).Print))
	require.Equal(t, out, again.String())
	require.Equal(t, errOut, againErr.String())
}

func TestRunKeepsTheBeginning(t *testing.T) {
	t.Parallel()
	res, out, _, err := run(t, Command{Args: sh("head -c 300000 /dev/zero; echo end"), Keep: 1000})
	require.NoError(t, err)
	require.Len(t, out, 300004)
	require.Len(t, res.Chunks, 1)
	require.Len(t, res.Chunks[0].Data, 1000)
	require.Equal(t, int64(299004), res.NotKept)
}

func TestRunNotStarted(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	plain := filepath.Join(dir, "plain")
	require.NoError(t, os.WriteFile(plain, []byte("#!/bin/sh\n"), 0o600))
	orphan := filepath.Join(dir, "orphan")
	syscall.ForkLock.RLock() // a child that inherited the open file would cause "text file busy"
	err := os.WriteFile(orphan, []byte("#!/nowhere/sh\n"), 0o700)
	syscall.ForkLock.RUnlock()
	require.NoError(t, err)
	tests := []struct {
		name, program string
		code          int
		text          string
	}{
		{"no such file", filepath.Join(dir, "none"), ExitNotFound, "no such file"},
		{"not in PATH", "no-such-program-anywhere", ExitNotFound, "not found"},
		{"not executable", plain, ExitNotExecutable, "permission denied"},
		{"a directory", dir, ExitNotExecutable, ""},
		{"no interpreter", orphan, ExitNotFound, "interpreter"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			_, _, _, err := run(t, Command{Args: []string{tt.program}})
			var start *StartError
			require.ErrorAs(t, err, &start)
			require.Equal(t, tt.code, start.Code)
			require.Contains(t, err.Error(), tt.text)
		})
	}
}

func TestRunKilled(t *testing.T) {
	t.Parallel()
	res, _, _, err := run(t, Command{Args: sh("kill -KILL $$")})
	var cut *CutShortError
	require.ErrorAs(t, err, &cut)
	require.False(t, cut.TimedOut)
	require.Contains(t, err.Error(), "SIGKILL")
	require.Equal(t, 128+9, res.ExitCode)
}

func TestRunTimeout(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	tests := []struct {
		name, script, out string
		grace             time.Duration
	}{
		{"it obeys", "echo begin; sleep 300", "begin\n", time.Minute},
		{"it cleans up and claims success", "trap 'echo cleaned; exit 0' TERM; echo begin; sleep 300 & wait", "begin\ncleaned\n", time.Minute},
		{"it ignores SIGTERM", "trap '' TERM; echo begin; sleep 300", "begin\n", 500 * time.Millisecond},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			began := time.Now()
			res, out, err := timeOut(t, tt.script, tt.grace)
			var cut *CutShortError
			require.ErrorAs(t, err, &cut)
			require.True(t, cut.TimedOut)
			require.Equal(t, ExitTimedOut, res.ExitCode)
			require.Equal(t, tt.out, out)
			require.Less(t, time.Since(began), time.Minute)
		})
	}
}

// What is left of the group of a command that timed out is killed with it.
func TestRunTimeoutKillsTheGroup(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	// The end of this pipe shows that the worker has died, even if init never reaps it.
	path := filepath.Join(t.TempDir(), "held")
	require.NoError(t, unix.Mkfifo(path, 0o600))
	held, err := unix.Open(path, unix.O_RDONLY|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	require.NoError(t, err)
	defer func() { require.NoError(t, unix.Close(held)) }()
	_, out, err := timeOut(t, "(trap '' TERM; echo begin; exec sleep 300) 3>'"+path+"' & wait", 10*time.Second)
	var cut *CutShortError
	require.ErrorAs(t, err, &cut)
	require.Equal(t, "begin\n", out)
	require.Eventually(t, func() bool {
		_, err := unix.Read(held, make([]byte, 1))
		return err == nil
	}, time.Minute, 10*time.Millisecond)
}

func TestRunStoppedByContext(t *testing.T) {
	t.Parallel()
	cause := errors.New("the key is lost")
	ctx, cancel := context.WithCancelCause(t.Context())
	begun := &trigger{on: "begin", do: func() { cancel(cause) }}
	res, err := Run(ctx, Command{Args: sh("echo begin; exec sleep 60"), Stdout: begun, Stderr: io.Discard}, Catch(t.Context()))
	require.ErrorIs(t, err, cause)
	var cut *CutShortError
	require.ErrorAs(t, err, &cut)
	require.Equal(t, 128+15, res.ExitCode)
}

// A process that is left behind with our pipes ends neither early nor never.
func TestRunLeftover(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	tests := []struct {
		name, script string
		want         []string
		left         bool
	}{
		{"silent", "sleep 60 & echo pid $!; echo done", []string{"done"}, true},
		{"soon finished", "(while kill -0 $$; do sleep 0.01; done 2>/dev/null; echo later) & echo pid $!; echo done", []string{"done", "later"}, false},
		{"talking without end", "(while :; do echo x; done) & echo pid $!; echo done", []string{"done", "x"}, true},
		{"silent with its output elsewhere", "sleep 60 >/dev/null 2>&1 & echo pid $!; echo done", []string{"done"}, false},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			began := time.Now()
			res, out, _, err := run(t, Command{Args: sh(tt.script), Keep: 1 << 10})
			require.NoError(t, err)
			require.Equal(t, tt.left, res.LeftBehind)
			require.Zero(t, res.ExitCode)
			require.Less(t, time.Since(began), 30*time.Second)
			for _, want := range tt.want {
				require.Contains(t, out, want+"\n")
			}
			_, rest, _ := strings.Cut(out, "pid ")
			pid, err := strconv.Atoi(strings.Fields(rest)[0])
			require.NoError(t, err)
			_ = syscall.Kill(pid, syscall.SIGKILL) // it may have ended
		})
	}
}

// What the command printed last is there although idemctl stood still for longer than it waits for others.
func TestRunStoodStill(t *testing.T) {
	// Not parallel: another test's child would hold the pipe open between fork and exec, which delays the EOF.
	s, err := newStream(result.Stdout, nil, nil)
	require.NoError(t, err)
	defer s.close()
	_, err = s.writeEnd.WriteString("last words")
	require.NoError(t, err)
	require.NoError(t, s.readEnd.SetReadDeadline(time.Now().Add(-time.Second)))
	buf := make([]byte, 100)
	_, err = s.read(buf, false)
	require.ErrorIs(t, err, os.ErrDeadlineExceeded)
	n, err := s.read(buf, true)
	require.NoError(t, err)
	require.Equal(t, "last words", string(buf[:n]))
	_, err = s.read(buf, true)
	require.ErrorIs(t, err, os.ErrDeadlineExceeded, "somebody else may write more")
	require.NoError(t, s.writeEnd.Close())
	_, err = s.read(buf, true)
	require.ErrorIs(t, err, io.EOF)
}

// A slow reader of ours gets everything, however long after the end.
func TestRunSlowReader(t *testing.T) {
	t.Parallel()
	r, w := io.Pipe()
	results := make(chan error, 1)
	go func() {
		_, err := Run(t.Context(), Command{Args: sh("head -c 40000 /dev/zero; echo end >&2"), Stdout: w, Stderr: io.Discard}, Catch(t.Context()))
		_ = w.Close()
		results <- err
	}()
	first := make([]byte, 1)
	_, err := io.ReadFull(r, first)
	require.NoError(t, err)
	select {
	case <-results:
		t.Fatal("the run ended before its output was read")
	case <-time.After(drainSilence + 500*time.Millisecond): // what must not end the reading
	}
	rest, err := io.ReadAll(r)
	require.NoError(t, err)
	require.Len(t, rest, 39999)
	require.NoError(t, <-results)
}

// A reader of ours that has gone does not hurt the command.
func TestRunReaderGone(t *testing.T) {
	t.Parallel()
	gone := errors.New("gone")
	res, err := Run(t.Context(), Command{
		Args: sh("head -c 200000 /dev/zero; echo end >&2"), Stdout: failingWriter{gone}, Stderr: io.Discard, Keep: 1 << 20,
	}, Catch(t.Context()))
	require.NoError(t, err)
	require.Zero(t, res.ExitCode)
	require.ErrorIs(t, res.Unwritten, gone)
	defer res.Large.Close()
	from, err := res.Large.Reader()
	require.NoError(t, err)
	var out, errOut bytes.Buffer
	stored, err := io.ReadAll(from)
	require.NoError(t, err)
	require.NoError(t, result.NewOutputDecoder(NewPrinter(&out, &errOut).Print).Decode(stored))
	require.Equal(t, 200000, out.Len())
	require.Equal(t, "end\n", errOut.String())
}

func TestSignalsReachTheGroup(t *testing.T) {
	t.Parallel()
	// A shell cannot trap what it was started with as ignored, as under nohup.
	// A signal that is caught here is not ignored in the processes started from
	// here.
	caught := make(chan os.Signal, 1)
	signal.Notify(caught, syscall.SIGHUP, syscall.SIGINT, syscall.SIGTERM)
	t.Cleanup(func() { signal.Stop(caught) })
	tests := []struct {
		name, script string
		shared       bool
		signal       syscall.Signal
		code         int
		cut          bool
		out          string
	}{
		{"killed", "echo begin; exec sleep 60", false, syscall.SIGTERM, 128 + 15, true, ""},
		{"its children get it", "trap 'wait; exit 3' TERM; (trap 'echo child; exit' TERM; echo begin; sleep 60 & wait) & wait", false, syscall.SIGTERM, 3, true, "child\n"},
		{"it claims success", "trap 'echo bye; exit 0' HUP; echo begin; sleep 60 & wait", false, syscall.SIGHUP, 128 + 1, true, "bye\n"},
		{"with a terminal only itself", "trap 'kill $!; exit 4' TERM; sleep 60 & echo begin; wait", true, syscall.SIGTERM, 4, true, ""},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			signals := Catch(t.Context())
			out := &trigger{on: "begin", do: func() { signals.caught <- tt.signal }}
			res, err := Run(t.Context(), Command{
				Args: sh(tt.script), Stdout: out, Stderr: io.Discard, Terminal: tt.shared,
			}, signals)
			var cut *CutShortError
			require.Equal(t, tt.cut, errors.As(err, &cut), "error: %v", err)
			require.Equal(t, tt.code, res.ExitCode)
			require.Equal(t, "begin\n"+tt.out, out.String())
			require.Nil(t, signals.Caught())
		})
	}
}

// What a terminal has sent to the whole group is not sent again.
func TestTypedSignalsAreNotDoubled(t *testing.T) {
	t.Parallel()
	signals := Catch(t.Context())
	out := &trigger{on: "begin", do: func() {
		signals.caught <- syscall.SIGINT
		signals.caught <- syscall.SIGTERM
	}}
	_, err := Run(t.Context(), Command{
		Args:   sh("trap 'echo int' INT; trap 'echo term; kill $!; exit 1' TERM; sleep 60 & echo begin; wait; wait"),
		Stdout: out, Stderr: io.Discard, Terminal: true,
	}, signals)
	var cut *CutShortError
	require.ErrorAs(t, err, &cut)
	require.Contains(t, err.Error(), "SIGINT", "it did come, though")
	require.Equal(t, "begin\nterm\n", out.String())
}

func TestSignalBeforeTheCommand(t *testing.T) {
	t.Parallel()
	signals := Catch(t.Context())
	signals.caught <- syscall.SIGTERM
	<-signals.Context().Done()
	var caught *CaughtError
	require.ErrorAs(t, context.Cause(signals.Context()), &caught)
	require.Equal(t, 128+15, caught.ExitCode())

	marker := filepath.Join(t.TempDir(), "marker")
	_, err := Run(t.Context(), Command{Args: sh("touch " + marker), Stdout: io.Discard, Stderr: io.Discard}, signals)
	require.ErrorAs(t, err, &caught)
	require.NoFileExists(t, marker)
}

// trigger calls do once it has seen a line.
type trigger struct {
	on string
	do func()

	mu   sync.Mutex
	text bytes.Buffer
	once sync.Once
}

func (w *trigger) Write(p []byte) (int, error) {
	w.mu.Lock()
	w.text.Write(p)
	seen := false
	for lines := bufio.NewScanner(bytes.NewReader(w.text.Bytes())); lines.Scan(); {
		seen = seen || lines.Text() == w.on
	}
	w.mu.Unlock()
	if seen {
		w.once.Do(w.do)
	}
	return len(p), nil
}

func (w *trigger) String() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.text.String()
}
