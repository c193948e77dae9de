package store_test

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/platform/waitline"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// TestNobodyStarves lets processes write to one file as fast as they can. Whoever
// wants to write must have its turn after the others have had theirs. The store's
// versions count the writes of all, so that it does not matter how fast the machine is.
func TestNobodyStarves(t *testing.T) {
	needs.Time(t)
	const processes, writes = 21, 40
	if isFaultChild(t) {
		s := openFaultTransient(t, os.Getenv("IDEM_FAULT_PATH"))
		_, err := os.Stdin.Read(make([]byte, 1)) // until all are there
		require.NoError(t, err)
		last, slowest := uint64(0), time.Duration(0)
		for i := range writes {
			began := time.Now()
			rec, err := s.Create(t.Context(), completed(fmt.Sprintf("%d-%d", os.Getpid(), i), "v"))
			require.NoError(t, err)
			slowest = max(slowest, time.Since(began))
			if last != 0 {
				fmt.Println("others", rec.Version-last)
			}
			last = rec.Version
		}
		fmt.Println("slowest", slowest)
		return
	}
	t.Parallel()
	path := faultFile(t, 0, 0)
	var mu sync.Mutex
	var most, late int
	var slowest []string
	var children sync.WaitGroup
	start, ready, err := os.Pipe()
	require.NoError(t, err)
	defer start.Close()
	began := time.Now()
	for range processes {
		cmd := faultChild(t, "IDEM_FAULT_PATH="+path)
		cmd.Stdin = start
		children.Go(func() {
			out, err := cmd.CombinedOutput()
			if err != nil {
				t.Errorf("child: %v\n%s", err, out)
			}
			mu.Lock()
			defer mu.Unlock()
			for line := range strings.Lines(string(out)) {
				switch word, value, _ := strings.Cut(strings.TrimSpace(line), " "); word {
				case "others":
					n, err := strconv.Atoi(value)
					if err != nil {
						t.Error(err)
					}
					most = max(most, n)
					if n >= 5*processes {
						late++
					}
				case "slowest":
					slowest = append(slowest, value)
				}
			}
		})
	}
	_, err = ready.WriteString(strings.Repeat("\n", processes))
	require.NoError(t, err)
	require.NoError(t, ready.Close())
	children.Wait()
	t.Logf("most writes of others between two of one process: %d; slowest: %v; all took %s", most, slowest, time.Since(began))
	require.Len(t, slowest, processes)
	require.Less(t, late, 10, "a process may stand still once or twice, but without a line there are more than 20 such gaps")
}

// TestStoppedAndKilledWaiters: who is first in line and does not take the file is in
// nobody's way, not for long if it was stopped, and not at all if it was killed.
func TestStoppedAndKilledWaiters(t *testing.T) {
	if isFaultChild(t) {
		fmt.Println("waiting")
		s, err := idem.OpenTransient(t.Context(), os.Getenv("IDEM_FAULT_PATH"), idem.BoltConfig{LockTimeout: time.Minute})
		require.NoError(t, err)
		fmt.Println("open at", s.Now())
		return
	}
	t.Parallel()
	path := faultFile(t, 0, 0)
	for _, sign := range []syscall.Signal{syscall.SIGSTOP, syscall.SIGKILL} {
		holder := openFault(t, path, idem.BoltConfig{LockTimeout: time.Minute})
		file, err := os.Open(path)
		require.NoError(t, err)
		defer file.Close()
		waiter := faultChild(t, "IDEM_FAULT_PATH="+path)
		require.NoError(t, waiter.Start())
		t.Cleanup(func() {
			_ = waiter.Process.Kill()
			_ = waiter.Wait()
		})
		require.Eventually(t, func() bool { return waitline.Anybody(file) }, time.Minute, time.Millisecond)
		require.NoError(t, waiter.Process.Signal(sign))
		if sign == syscall.SIGSTOP { // else it may still take the file that is given back now
			require.Eventually(t, func() bool { return isStopped(t, waiter.Process.Pid) }, time.Minute, time.Millisecond)
		}
		if sign == syscall.SIGKILL {
			_, err := waiter.Process.Wait()
			require.NoError(t, err)
			require.False(t, waitline.Anybody(file))
		}
		require.NoError(t, holder.Close())
		for i, timeout := range []time.Duration{10 * time.Second, time.Second, 50 * time.Millisecond} {
			synctest.Test(t, func(t *testing.T) {
				s, err := idem.OpenTransient(t.Context(), path, idem.BoltConfig{LockTimeout: timeout})
				require.NoError(t, err)
				_, err = s.Create(t.Context(), completed(fmt.Sprint(sign, i), "v"))
				require.NoError(t, errors.Join(err, s.Close()))
			})
		}
		if sign == syscall.SIGSTOP {
			require.NoError(t, waiter.Process.Signal(syscall.SIGCONT))
			require.NoError(t, waiter.Wait(), "it gets its turn when it goes on")
		}
	}
	requireSound(t, path)
}

// isStopped reports whether all threads of a process have stopped.
func isStopped(t *testing.T, pid int) bool {
	t.Helper()
	threads, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/stat", pid))
	require.NoError(t, err)
	require.NotEmpty(t, threads)
	return !slices.ContainsFunc(threads, func(path string) bool {
		stat, err := os.ReadFile(path)
		return err != nil || !bytes.Contains(stat, []byte(") T "))
	})
}

// TestHeldIsNotStopped: who is first in line keeps that place while others hold the file for
// longer than a free one is left to a process that was stopped.
func TestHeldIsNotStopped(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	const callers, turns, hold = 8, 3, 150 * time.Millisecond // a file that is free is left to the first for 100 ms
	s := openFaultTransient(t, faultFile(t, 0, 0))
	var served, most atomic.Int64
	var writing sync.WaitGroup
	for range callers {
		writing.Go(func() {
			for range turns {
				before := served.Load()
				err := s.Use(t.Context(), func(*idem.BoltStore) error {
					most.Store(max(most.Load(), served.Add(1)-before-1))
					time.Sleep(hold)
					return nil
				})
				if err != nil {
					t.Error(err)
				}
			}
		})
	}
	writing.Wait()
	require.Less(t, most.Load(), int64(2*callers))
}

// TestBusyIsNotHeld: the time to wait is over when one and the same holder has kept the
// file for so long, however many others are served before.
func TestBusyIsNotHeld(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	const timeout, holders = 3 * time.Second, 15
	path := faultFile(t, 0, 0)
	first := openFault(t, path, idem.BoltConfig{})
	var waiting sync.WaitGroup
	for i := range int64(holders) { // each holds the file for a good part of the time that the last one waits
		waiting.Go(func() {
			s, err := idem.OpenBoltStore(t.Context(), path, idem.BoltConfig{LockTimeout: timeout})
			if err != nil {
				t.Error(err)
				return
			}
			time.Sleep(timeout / 10)
			if err := s.Close(); err != nil {
				t.Error(err)
			}
		})
		awaitWaiters(t, path, i+1)
	}
	require.NoError(t, first.Close())
	waiting.Wait()

	held := openFault(t, path, idem.BoltConfig{})
	began := time.Now()
	for range holders { // who gives up does not make the others wait longer
		waiting.Go(func() {
			_, err := idem.OpenBoltStore(t.Context(), path, idem.BoltConfig{LockTimeout: timeout})
			if !errors.Is(err, idem.ErrLocked) {
				t.Errorf("%v", err)
			}
		})
	}
	waiting.Wait()
	require.Less(t, time.Since(began), holders*timeout/2)
	require.NoError(t, held.Close())
}

// TestReplacedWhileWaiting: who waits for a file that is held for ever gets the one that has
// taken its place.
func TestReplacedWhileWaiting(t *testing.T) {
	t.Parallel()
	path, other := faultFile(t, 1, 10), faultFile(t, 2, 10)
	holder := openFault(t, path, idem.BoltConfig{})
	var waiting sync.WaitGroup
	for i := range int64(2) {
		waiting.Go(func() {
			s, err := idem.OpenTransient(t.Context(), path, idem.BoltConfig{LockTimeout: time.Minute})
			if err != nil {
				t.Error(err)
				return
			}
			if _, err := s.Get(t.Context(), faultKey("k1")); err != nil {
				t.Errorf("it is not the new file: %v", err)
			}
		})
		awaitWaiters(t, path, i+1)
	}
	require.NoError(t, os.Rename(other, path))
	waiting.Wait()
	_ = holder.Close() // its file has no name any more
}

// awaitWaiters returns when the line for the file has so many places. Call it after starting each
// waiter, because readers that arrive in the same moment share one place.
func awaitWaiters(t *testing.T, path string, places int64) {
	t.Helper()
	file, err := os.Open(path)
	require.NoError(t, err)
	defer file.Close()
	require.Eventually(t, func() bool { return waitline.Spans(file, places) }, time.Minute, time.Millisecond)
}
