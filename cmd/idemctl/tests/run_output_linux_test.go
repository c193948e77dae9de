package tests

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// printMuch prints 60 MiB, with a line to the other stream in the middle.
const (
	printMuch = "yes 012345678901234 | head -n 2000000; echo middle >&2; yes 012345678901234 | head -n 1932160"
	muchBytes = 3932160 * 16
)

// peak runs idemctl and returns the most memory that it has had, in bytes, and how much it
// has printed.
func (s *shop) peak(args ...string) (memory, printed int64) {
	s.t.Helper()
	c := s.startProgram("measured", args...)
	printed, err := io.Copy(io.Discard, c.out)
	require.NoError(s.t, err)
	require.NoError(s.t, c.Wait(), "%s", c.err)
	text := s.lines("measured")
	require.Len(s.t, text, 1)
	memory, err = strconv.ParseInt(text[0], 10, 64)
	require.NoError(s.t, err)
	return memory << 10, printed
}

// The memory of a run and of its replay does not grow with the output. Like the next test
// it is alone: it keeps the disk busy, and others measure time.
func TestRunNeedsLittleMemory(t *testing.T) {
	needs.Time(t)
	s := newShop(t)
	idle, _ := s.peak("run", "--key", "idle", "--", "true")
	for _, what := range []string{"run", "replay"} {
		memory, printed := s.peak("run", "--key", "k", "--", "sh", "-c", printMuch)
		require.EqualValues(t, muchBytes, printed)
		t.Logf("%s of %d MiB: %.1f MiB, with no output %.1f MiB", what, printed>>20, float64(memory)/(1<<20), float64(idle)/(1<<20))
		require.Less(t, memory, int64(48<<20*raceMemory), what)
	}
}

// A run that is killed while it stores its output leaves parts of it, which the next run
// of any key removes. Others get at the file meanwhile.
func TestRunKilledWhileStoring(t *testing.T) {
	needs.Time(t)
	s := newShop(t)
	call := []string{"run", "--key", "k", "--", "sh", "-c", printMuch}
	for {
		first := s.start(call...)
		n, err := io.Copy(io.Discard, io.LimitReader(first.out, muchBytes))
		require.NoError(t, err)
		require.EqualValues(t, muchBytes, n)
		require.Eventually(t, func() bool { return s.parts() > 2 }, time.Minute, 5*time.Millisecond)
		code, _, errOut := s.run("run", "--key", "other", "--", "true")
		require.Zero(t, code, errOut)
		require.NoError(t, first.Process.Kill())
		_ = first.Wait() // it was killed
		_, stored, _ := s.run("ls", "run/k", "--state", "completed", "-o", "name")
		if stored == "" {
			break
		}
		code, _, errOut = s.run("purge", "run/k", "--yes") // it was faster than this test: once more
		require.Zero(t, code, errOut)
	}
	require.Greater(t, s.parts(), 2, "a run that goes on keeps its parts")

	// A key of a user may look like a mark of what is to be cleared away.
	code, _, errOut := s.run("run", "--scope", "run.chunk", "--key", "storing 0", "--", "true")
	require.Zero(t, code, errOut)
	for began := time.Now(); s.parts() > 0; { // each run takes little time for it, so many may be needed
		code, _, errOut = s.run("run", "--key", "other", "--", "true")
		require.Zero(t, code, errOut)
		require.Less(t, time.Since(began), 2*time.Minute)
	}
	code, _, _ = s.run(call...)
	require.Equal(t, 76, code)
}

// parts counts the records that hold output.
func (s *shop) parts() int {
	code, out, errOut := s.run("ls", "--kind", "run.chunk", "--limit", "0", "-o", "name")
	require.Zero(s.t, code, errOut)
	return strings.Count(out, "\n")
}

// What earlier versions have recorded has all output in the record of the key.
func TestRunReplaysEarlierRecords(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	call := []string{"run", "--key", "k", "--", "sh", "-c", "true"}
	code, _, _ := s.run(call...)
	require.Zero(t, code)

	store, err := idem.OpenBoltStore(t.Context(), filepath.Join(s.dir, "idem.db"), idem.BoltConfig{})
	require.NoError(t, err)
	rec, err := store.Get(t.Context(), idem.Key{Scope: "run", ID: "k"})
	require.NoError(t, err)
	long := strings.Repeat("0123456789", 100_000)
	rec.Value, err = json.Marshal(map[string]any{
		"exit_code": 0, "started_at": time.Now(), "duration_ns": 5,
		"chunks": []any{map[string]any{"fd": 1, "data": []byte(long)}, map[string]any{"fd": 2, "data": []byte("err\n")}, map[string]any{"fd": 1, "data": []byte("end")}},
	})
	require.NoError(t, err)
	_, err = store.Swap(t.Context(), rec.Version, rec)
	require.NoError(t, err)
	require.NoError(t, store.Close())

	code, out, errOut := s.run(call...)
	require.Zero(t, code)
	require.True(t, out == long+"end", "%d bytes", len(out))
	require.Contains(t, errOut, "err\nidemctl: replayed run/k ")
	code, out, _ = s.run("get", "run/k", "--run-output")
	require.Zero(t, code)
	require.True(t, out == long+"end", "%d bytes", len(out))
}

// A part that is missing is noticed, wherever it was.
func TestRunReplayWithoutAPart(t *testing.T) {
	t.Parallel()
	for name, cut := range map[string]func(parts []string) string{
		"first": func(p []string) string { return p[0] }, "middle": func(p []string) string { return p[1] },
		"last": func(p []string) string { return p[len(p)-1] },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newShop(t)
			call := []string{"run", "--key", "k", "--", "seq", "1", "120000"}
			code, whole, _ := s.run(call...)
			require.Zero(t, code)
			store, err := idem.OpenBoltStore(t.Context(), filepath.Join(s.dir, "idem.db"), idem.BoltConfig{})
			require.NoError(t, err)
			var parts []string
			for rec, err := range store.Scan(t.Context(), idem.Query{Prefix: "run.chunk/·"}) {
				require.NoError(t, err)
				parts = append(parts, rec.Key.ID)
			}
			require.Greater(t, len(parts), 2)
			gone, err := store.Get(t.Context(), idem.Key{Scope: "run.chunk", ID: cut(parts)})
			require.NoError(t, err)
			require.NoError(t, store.Delete(t.Context(), gone.Key, gone.Version))
			require.NoError(t, store.Close())

			code, out, errOut := s.run(call...)
			require.Equal(t, 77, code)
			require.Less(t, len(out), len(whole))
			require.True(t, strings.HasPrefix(whole, out), "what is printed has no gap")
			require.Contains(t, errOut, "the replay is not complete")
			code, _, _ = s.run(append([]string{"run", "--allow-incomplete"}, call[1:]...)...)
			require.Zero(t, code)
			code, _, _ = s.run("get", "run/k", "--run-output")
			require.Equal(t, 5, code)
		})
	}
}

// Damage keeps no part of an output in the store when its key is purged.
func TestPurgeOfDamagedOutput(t *testing.T) {
	t.Parallel()
	for name, purge := range map[string][]string{
		"run/k": {"purge", "run/k", "--damaged", "--yes"}, "a part": {"purge", "run/k", "--yes"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newShop(t)
			code, _, _ := s.run("run", "--key", "k", "--", "seq", "1", "100000")
			require.Zero(t, code)
			key := name
			if name == "a part" {
				_, parts, _ := s.run("ls", "--kind", "run.chunk", "-o", "name")
				key = strings.Fields(parts)[1]
			}
			require.NoError(t, damageRecord(filepath.Join(s.dir, "idem.db"), key))
			code, _, errOut := s.run(purge...)
			require.Zero(t, code, errOut)
			require.Zero(t, s.parts())
			code, out, _ := s.run("check")
			require.Zero(t, code, out)
		})
	}
}

// The file of a large output is gone with the run, whatever ends that.
func TestRunLeavesNoTemporaryFile(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	temp := filepath.Join(s.dir, "tmp")
	require.NoError(t, os.Mkdir(temp, 0o700))
	c := s.startProgram("env", "TMPDIR="+temp, "idemctl", "run", "--key", "k", "--", "sh", "-c", "seq 1 100000; echo; exec sleep 60")
	for c.line(t) != "" {
	}
	require.NoError(t, c.Process.Kill())
	_ = c.Wait() // it was killed
	left, err := os.ReadDir(temp)
	require.NoError(t, err)
	require.Empty(t, left)
}

// A job that prints much every time does not make the file grow for ever: it removes what
// has expired, in little memory too.
func TestRunRemovesExpiredOutput(t *testing.T) {
	needs.Time(t)
	s := newShop(t)
	file, err := idem.OpenBoltStore(t.Context(), filepath.Join(s.dir, "idem.db"), idem.Internal.Visitor(idem.BoltConfig{}))
	require.NoError(t, err)
	const parts = 200 // 50 MiB: all at once would show
	began := file.Now().Add(-time.Hour)
	for i := range parts {
		_, err := file.Create(t.Context(), idem.Record{
			Key: idem.Key{Scope: "run.chunk", ID: fmt.Sprintf("·a·1·%06d", i)}, Kind: "run.chunk", State: idem.Completed, Attempt: 1,
			CreatedAt: began, StartedAt: began, UpdatedAt: began, ExpiresAt: began.Add(time.Minute), Value: make([]byte, 256<<10),
		})
		require.NoError(t, err)
	}
	require.NoError(t, file.Close())
	memory, _ := s.peak("run", "--key", "small", "--", "true")
	require.Less(t, memory, int64(48<<20*raceMemory))
	memory, _ = s.peak("run", "--key", "large", "--", "sh", "-c", printMuch)
	require.Less(t, memory, int64(48<<20*raceMemory))
	_, out, _ := s.run("ls", "--kind", "run.chunk", "--state", "expired", "--limit", "0", "-o", "name")
	require.Empty(t, out)
}

// TestRunStopsStoring: a signal after the command's end gives the output up, not the
// outcome.
func TestRunStopsStoring(t *testing.T) {
	s := newShop(t)
	first := s.start("run", "--key", "k", "--", "sh", "-c", printMuch)
	n, err := io.Copy(io.Discard, io.LimitReader(first.out, muchBytes))
	require.NoError(t, err)
	require.EqualValues(t, muchBytes, n)
	require.Eventually(t, func() bool { return s.parts() > 2 }, time.Minute, 5*time.Millisecond)
	require.NoError(t, first.Process.Signal(syscall.SIGTERM))
	ended, _ := first.end(t)
	code, _, errOut := s.run("run", "--key", "k", "--", "sh", "-c", printMuch)
	if !strings.Contains(first.err.String(), "not kept") {
		require.Zero(t, code, errOut)
		require.Contains(t, errOut, "replayed run/k ")
		t.Log("the machine was faster than the signal, which may have met a process at its very end")
		return
	}
	require.Zero(t, ended)
	require.Equal(t, 77, code, errOut)
}

// TestRunStuckBeforeTheCommand ends for who insists.
func TestRunStuckBeforeTheCommand(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	s := newShop(t)
	require.NoError(t, syscall.Mkfifo(filepath.Join(s.dir, "pipe"), 0o600))
	made := filepath.Join(s.dir, "made")
	require.NoError(t, os.WriteFile(made, nil, 0o600))
	c := s.start("run", "--key", "k", "--input", "pipe", "--result-file", "made", "--", "true")
	require.Eventually(t, func() bool { // the old result is removed after it has begun to catch signals
		_, err := os.Stat(made)
		return errors.Is(err, os.ErrNotExist)
	}, time.Minute, 5*time.Millisecond)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		_ = c.Wait()
	}()
	for again := time.NewTicker(100 * time.Millisecond); ; {
		select {
		case <-again.C:
			_ = c.Process.Signal(syscall.SIGTERM)
			continue
		case <-ended:
		}
		break
	}
	require.Equal(t, 143, c.ProcessState.ExitCode())
}
