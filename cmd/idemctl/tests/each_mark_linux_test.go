package tests

import (
	"bufio"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/cmd/idemctl/internal/markstest"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// idemctl-cluster runs the same stories on PostgreSQL and Redis.
func TestMarks(t *testing.T) {
	t.Parallel()
	for name, served := range map[string]bool{"file": false, "socket": true} {
		t.Run(name, func(t *testing.T) {
			path := filepath.Join(needs.SocketDir(t), "idem.db")
			if served {
				g, err := idem.Open(path, admin.Socket(admin.Config{}))
				require.NoError(t, err)
				t.Cleanup(func() { require.NoError(t, g.Close()) })
			}
			markstest.Check(t, func(args ...string) *exec.Cmd {
				cmd := exec.Command("idemctl", args...)
				cmd.Env = append(os.Environ(), "IDEM_DB="+path, "GORACE=atexit_sleep_ms=0")
				return cmd
			})
		})
	}
}

func TestPreviewOfMarksCreatesNoStore(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	_, args := s.eachOf(2, "true", "--mark-done", "--dry-run")
	require.Equal(t, "sh -c true sh 1\nsh -c true sh 2\n", s.exits(0, args...))
	require.NoFileExists(t, filepath.Join(s.dir, "idem.db"))
}

func TestMarkingLeavesOtherKindsAlone(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	g, err := idem.Open(filepath.Join(s.dir, "idem.db"))
	require.NoError(t, err)
	_, err = g.Store().Create(t.Context(), idem.Record{
		Key: idem.Key{Scope: "s", ID: "1"}, State: idem.Failed, Kind: "func", ExpiresAt: time.Now().Add(time.Hour),
	})
	require.NoError(t, err)
	require.NoError(t, g.Close())
	for _, flag := range []string{"--mark-done", "--mark-pending"} {
		_, args := s.eachOf(1, "true", flag, "--quiet")
		code, _, said := s.run(args...)
		require.Equal(t, 125, code, said)
		require.Contains(t, said, "not the record of a command")
		require.Contains(t, said, "not all items were marked")
		require.Equal(t, "s/1\n", s.exits(0, "ls", "--state", "failed", "-o", "name"))
	}
}

// signalAtSync runs idemctl, and signals it at its nth sync. The "when" of strace cannot do that,
// because it counts for each thread, and goroutines move between threads. So each sync stops the
// process until it has been counted.
func (s *shop) signalAtSync(t *testing.T, signal syscall.Signal, nth int, args []string) (code int, said string) {
	t.Helper()
	fifo := filepath.Join(t.TempDir(), "trace")
	require.NoError(t, syscall.Mkfifo(fifo, 0o600))
	flags := []string{"-f", "-o", fifo, "-e", "trace=fdatasync", "-e", "inject=fdatasync:signal=SIGSTOP", "idemctl"}
	call := s.startProgram("strace", append(flags, args...)...)
	trace, err := os.Open(fifo)
	require.NoError(t, err)
	defer func() { require.NoError(t, trace.Close()) }()
	lines := bufio.NewScanner(trace)
	for lines.Scan() {
		if !strings.Contains(lines.Text(), "--- SIGSTOP ") {
			continue
		}
		thread, err := strconv.Atoi(strings.Fields(lines.Text())[0])
		require.NoError(t, err)
		if nth--; nth == 0 {
			require.NoError(t, syscall.Kill(thread, signal))
		}
		_ = syscall.Kill(thread, syscall.SIGCONT) // it may have been killed
	}
	require.NoError(t, lines.Err())
	code, _ = call.end(t)
	return code, call.err.String()
}

// The signal comes with a sync in the middle of the list.
func TestStoppedMarkingIsFinishedByRepeatingIt(t *testing.T) {
	needs.Time(t)
	needs.Programs(t, "strace")
	t.Parallel()
	const items = 30_000
	for name, signal := range map[string]syscall.Signal{"SIGKILL": syscall.SIGKILL, "SIGTERM": syscall.SIGTERM} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newShop(t)
			s.exits(0, "run", "--key", "first", "--", "true")
			count := func(state string) int {
				return strings.Count(s.exits(0, "ls", "--scope", "s", "--state", state, "--limit", "0", "-o", "name"), "\n")
			}
			for _, c := range []struct{ flag, state string }{{"--mark-done", "completed"}, {"--mark-pending", "retryable"}} {
				_, args := s.eachOf(items, "echo $1 >>log", c.flag, "--quiet")
				stops := 0
				for sync := 3; ; sync++ { // each call gets further than the one before
					code, said := s.signalAtSync(t, signal, sync, args)
					marked := count(c.state)
					require.Zero(t, count("processing,interrupted"))
					if marked == items {
						break
					}
					require.NotZero(t, code, said)
					if marked > 0 {
						stops++
						require.Equal(t, signal == syscall.SIGTERM, strings.Contains(said, "not all items were marked"), said)
					}
				}
				require.Positive(t, stops)
				s.exits(0, "check")
			}
			require.Empty(t, s.lines("log"))
		})
	}
}

func TestMarkingWaitsForTheEndOfAPipe(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	fifo := filepath.Join(s.dir, "fifo")
	require.NoError(t, syscall.Mkfifo(fifo, 0o600))
	c := s.start("each", "--scope", "s", "--mark-done", "--file", fifo, "--", "true")
	list, err := os.OpenFile(fifo, os.O_WRONLY, 0)
	require.NoError(t, err)
	defer func() { require.NoError(t, list.Close()) }()
	_, err = list.WriteString(strings.Repeat("item\n", 100_000)) // more than a pipe holds, so idemctl has read some
	require.NoError(t, err)
	require.NoError(t, c.Process.Signal(syscall.SIGTERM))
	code, _ := c.end(t)
	require.NotZero(t, code)
	require.Contains(t, c.err.String(), "nothing was marked")
	require.NoFileExists(t, filepath.Join(s.dir, "idem.db"))
}
