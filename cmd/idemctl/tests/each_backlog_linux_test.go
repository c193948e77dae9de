package tests

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/result"
	"github.com/idembolt/idem/internal/testkit/needs"
	"github.com/idembolt/idem/internal/testkit/volume"
)

// writingItem prints and logs its item, and writes a file. Item 9 then runs until the file "gate" exists.
const writingItem = `echo $PPID >pid; echo $1; seq 999 >out$1; echo $1 >>log; [ $1 != 9 ] || until [ -e gate ]; do sleep 0.02; done`

// newDiskShop is on a disk even if TMPDIR is not, so that its commands need a flush.
func newDiskShop(t *testing.T) *shop {
	needs.Programs(t, "strace")
	dir, err := os.MkdirTemp("/var/tmp", "idemctl-")
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, os.RemoveAll(dir)) })
	return &shop{t: t, dir: dir}
}

func (s *shop) keysIn(scope, state string) []string {
	_, out, _ := s.run("ls", "--scope", scope, "--state", state, "--limit", "0", "-o", "name", "--lock-timeout", "1m")
	return strings.Fields(out)
}

// traced starts idemctl under strace, which logs each flush in the file "trace" and applies an injection to it.
func (s *shop) traced(inject string, args ...string) *child {
	options := []string{"-f", "-qq", "-o", "trace", "-e", "signal=none", "-e", "trace=syncfs", "-e", "inject=syncfs:" + inject, "idemctl"}
	return s.startProgram("strace", append(options, args...)...)
}

func (s *shop) flushes() int { return strings.Count(strings.Join(s.lines("trace"), " "), "syncfs(") }

// stalled starts a batch whose flush does not end, and waits until so many items have started.
func (s *shop) stalled(started int, args []string) *child {
	c := s.traced("delay_enter=600s", args...)
	s.awaitItems(started)
	require.Eventually(s.t, func() bool { return s.flushes() > 0 }, time.Minute, 10*time.Millisecond)
	return c
}

// kill kills the idemctl of a stalled batch.
func (s *shop) kill(tracer *child) {
	pid, err := strconv.Atoi(s.lines("pid")[0])
	require.NoError(s.t, err)
	require.NoError(s.t, syscall.Kill(pid, syscall.SIGKILL))
	_ = tracer.Process.Kill() // it may have ended with idemctl
	tracer.end(s.t)
	s.openGate()
	require.Eventually(s.t, func() bool { return len(s.keysIn("s", "processing")) == 0 }, time.Minute, 10*time.Millisecond)
}

// killedBatch leaves eight successes that await the flush, and one interrupted item. It returns the batch's arguments.
func (s *shop) killedBatch(flags ...string) (list, args []string) {
	list, args = s.eachOf(10, writingItem, append([]string{"-j", "1"}, flags...)...)
	s.kill(s.stalled(9, args))
	return list, args
}

func TestItemsStartWhileSuccessesAwaitTheFlush(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	s := newDiskShop(t)
	s.openGate()
	list, args := s.eachOf(300, writingItem, "-j", "1", "--retries", "1")
	c := s.stalled(257, args)

	require.Len(t, s.keysIn("s", "processing"), 257)
	require.Empty(t, s.keysIn("s", "completed"))
	for _, flags := range [][]string{{"--wait", "0"}, {"--dry-run"}} {
		_, other := s.eachOf(3, writingItem, append(flags, "--retries", "1")...)
		code, _, errOut := s.run(other...)
		require.Equal(t, 75, code, errOut)
		require.Contains(t, errOut, "3 items: 3 in progress elsewhere")
	}
	code, _, errOut := s.run("run", "--scope", "s", "--key", "1", "--", "sh", "-c", writingItem, "sh", "1")
	require.Equal(t, 75, code, errOut)
	require.Len(t, s.lines("log"), 257, "256 successes wait, and one more keeps its slot")

	require.NoError(t, c.Process.Kill()) // the tracer, so that the flush continues
	_, out := c.end(t)
	require.Equal(t, list, strings.Fields(out))
	require.Contains(t, c.err.String(), "300 items: 300 completed")
	require.Equal(t, list, s.lines("log"))
}

func TestSuccessKeepsItsSlotDuringTheFlush(t *testing.T) {
	t.Parallel()
	for _, flag := range []string{"--sync=.", "--fail-fast"} {
		s := newDiskShop(t)
		_, args := s.eachOf(4, writingItem, "-j", "1", flag)
		s.kill(s.stalled(1, args))
		require.Equal(t, []string{"s/1"}, s.keysIn("s", "interrupted"), flag)
		require.Equal(t, []string{"1"}, s.lines("log"), flag)
	}
}

func TestNextCallCompletesWhatAwaitedTheFlush(t *testing.T) {
	t.Parallel()
	s := newDiskShop(t)
	list, args := s.killedBatch()
	require.Empty(t, s.keysIn("s", "completed"))
	require.Equal(t, []string{"s/9"}, s.keysIn("s", "interrupted"))
	_, record, advice := s.run("get", "s/8")
	require.Contains(t, record, "completes it after a flush")
	require.Contains(t, advice, "The command has succeeded")
	_, findings, _ := s.run("doctor")
	require.Contains(t, findings, "8 commands succeeded")
	require.NotContains(t, findings, "failed or")
	_, counts, _ := s.run("stats", "--scope", "s")
	require.Contains(t, counts, "s\t8\t0\t1\t0\t")
	require.NotContains(t, counts, "Later calls retry")
	code, _, warning := s.run("resolve", "s/8", "--retry", "--reason", "checked")
	require.Equal(t, 1, code)
	require.Contains(t, warning, "has succeeded")
	_, _, warning = s.run("resolve", "--scope", "s", "--state", "retryable", "--retry", "--reason", "checked", "--dry-run")
	require.Contains(t, warning, "8 commands whose work has succeeded")

	_, dry := s.eachOf(10, writingItem, "--dry-run")
	_, _, errOut := s.run(dry...)
	require.Contains(t, errOut, "1 would run, 8 skipped, 1 interrupted")
	s.paste(errOut, "ls")
	s.paste(errOut, "get")
	s.exits(0, "resolve", "--scope", "s", "--state", "interrupted", "--retry", "--reason", "checked", "--yes")

	next := s.stalled(0, args)
	require.Empty(t, s.keysIn("s", "completed"), "the flush comes first")
	require.NoError(t, next.Process.Kill())
	next.end(t)
	require.Contains(t, next.err.String(), "10 items: 2 completed, 8 skipped")
	require.ElementsMatch(t, append(list, "9"), s.lines("log"))
	_, out, _ := s.run("get", "s/8", "--run-output")
	require.Equal(t, "8\n", out)
}

func TestEveryKindOfCallCompletesWhatAwaitedTheFlush(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	const each = `idemctl each --scope s `
	for name, line := range map[string]string{
		"one flush for all":     each + `--file list10 --limit 0 -- sh -c "$0" sh`,
		"a list without them":   each + `--file /dev/null -- sh -c "$0" sh`,
		"rerun":                 `seq 8 | ` + each + `--on-interrupted rerun -- sh -c "$0" sh`,
		"run":                   `idemctl run --scope s --key 1 -- sh -c "$0" sh 1`,
		"run with rerun":        `idemctl run --scope s --key 1 --on-interrupted rerun -- sh -c "$0" sh 1`,
		"in another directory":  `cd /proc; seq 8 | ` + each + `-- sh -c "$0" sh`,
		"without the last call": `idemctl purge each.command/s --yes; seq 8 | ` + each + `-- sh -c "$0" sh`,
	} {
		t.Run(name, func(t *testing.T) {
			s := newDiskShop(t)
			_, args := s.eachOf(10, writingItem, "-j", "1")
			batch := s.stalled(9, args)
			require.Eventually(t, func() bool {
				_, out, _ := s.run("get", "each.command/s", "--value")
				return strings.Contains(out, `"process"`)
			}, time.Minute, 10*time.Millisecond)
			s.kill(batch)

			c := s.startProgram("strace", "-f", "-qq", "-o", "trace", "-e", "trace=syncfs", "sh", "-ec", line, writingItem)
			code, _ := c.end(t)
			require.Zero(t, code, c.err)
			require.Equal(t, 1, s.flushes())
			require.Len(t, s.keysIn("s", "completed"), 8)
			require.Len(t, s.lines("log"), 9)
		})
	}
}

func TestFailedFlushInterruptsWhatAwaitedIt(t *testing.T) {
	t.Parallel()
	s := newDiskShop(t)
	_, args := s.killedBatch("--limit", "9")
	c := s.traced("error=EIO", args...)
	c.end(t)
	require.Contains(t, c.err.String(), "s/1 is interrupted: the command's files may be lost")
	s.run(args...)
	require.Empty(t, s.keysIn("s", "completed"), "a later flush does not report the error again")
	require.Len(t, s.keysIn("s", "interrupted"), 10)
}

// requireLeftToOperator checks the call that follows a killedBatch whose files may be lost.
func (s *shop) requireLeftToOperator(args []string) {
	code, _, errOut := s.run(args...)
	require.Equal(s.t, 76, code, errOut)
	require.Contains(s.t, errOut, "10 items: 1 completed, 9 interrupted")
	require.Len(s.t, s.keysIn("s", "interrupted"), 9)
}

const anotherBoot = "00000000-0000-0000-0000-000000000000"

// moveToBoot changes the boot in which the successes of a killedBatch await their flush.
func (s *shop) moveToBoot(boot string) (was string) {
	store, err := idem.OpenTransient(s.t.Context(), filepath.Join(s.dir, "idem.db"), idem.BoltConfig{})
	require.NoError(s.t, err)
	for i := range 8 {
		rec, err := store.Get(s.t.Context(), idem.Key{Scope: "s", ID: strconv.Itoa(i + 1)})
		require.NoError(s.t, err)
		res, _ := result.OfCommand(&rec)
		was, res.AwaitsFlush.Boot = res.AwaitsFlush.Boot, boot
		rec.Value, err = json.Marshal(res)
		require.NoError(s.t, err)
		_, err = store.Swap(s.t.Context(), rec.Version, rec)
		require.NoError(s.t, err)
	}
	require.NoError(s.t, store.Close())
	return was
}

func TestAnotherBootCompletesNothingThatAwaitedTheFlush(t *testing.T) {
	t.Parallel()
	s := newDiskShop(t)
	_, args := s.killedBatch()
	boot := s.moveToBoot(anotherBoot)
	s.requireLeftToOperator(args)

	// A call that can make the flush still completes them all, even if it lists only one.
	s.moveToBoot(boot)
	_, args = s.eachOf(1, writingItem)
	s.exits(0, args...)
	require.Equal(t, []string{"s/9"}, s.keysIn("s", "interrupted"))
	require.Len(t, s.lines("log"), 10)
}

func TestOnlyTheSameMountCompletesWhatAwaitedTheFlush(t *testing.T) {
	needs.Programs(t, "strace", "unshare")
	t.Parallel()
	mount := func(t *testing.T) (*shop, *volume.Volume) {
		disk := volume.Mount(t, "ext4", filepath.Join(needs.SocketDir(t), "disk"), 128<<20)
		return &shop{t: t, dir: disk.Dir}, disk
	}
	t.Run("power cut", func(t *testing.T) {
		s, disk := mount(t)
		list, args := s.killedBatch()
		disk.CutPower(t)
		disk.Reboot(t)
		require.Less(t, len(s.lines("out8")), 999, "the cut must lose a file")
		require.NoError(t, os.WriteFile(filepath.Join(s.dir, "list10"), []byte(strings.Join(list, "\n")), 0o600))
		s.requireLeftToOperator(args)
	})
	t.Run("another mount namespace", func(t *testing.T) {
		s, _ := mount(t)
		_, args := s.killedBatch()
		c := s.startProgram("unshare", slices.Concat([]string{"--mount", "idemctl"}, args)...)
		c.end(t)
		require.Contains(t, c.err.String(), "10 items: 1 completed, 8 skipped, 1 interrupted")
	})
}
