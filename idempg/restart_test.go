package idempg_test

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idempg"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// processes returns the server's process and its children.
func (s *server) processes(t *testing.T) []int {
	t.Helper()
	all := []int{s.Pid()}
	table, err := exec.Command("ps", "-A", "-o", "pid=", "-o", "ppid=").Output()
	require.NoError(t, err)
	for line := range strings.Lines(string(table)) {
		var pid, parent int
		_, err := fmt.Sscan(line, &pid, &parent)
		require.NoError(t, err)
		if parent == s.Pid() {
			all = append(all, pid)
		}
	}
	return all
}

func (s *server) signal(t *testing.T, sig syscall.Signal) {
	t.Helper()
	_ = s.Signal(sig) // first: one that stands still makes no new children
	for _, pid := range s.processes(t) {
		_ = syscall.Kill(pid, sig) // it may have ended
	}
}

// crash kills the server's process and returns when the others have ended upon it.
func (s *server) crash(t *testing.T) {
	t.Helper()
	all := s.processes(t)
	s.Kill()
	for _, pid := range all[1:] {
		require.Eventually(t, func() bool { return syscall.Kill(pid, 0) != nil }, time.Minute, 5*time.Millisecond)
	}
}

func (s *server) restart(t *testing.T) {
	t.Helper()
	s.crash(t)
	require.NoError(t, s.Start())
}

// TestServerKilled: the server crashes three times while two stores work on it. No function runs twice, and one that has
// run is not forgotten.
func TestServerKilled(t *testing.T) {
	needs.Time(t)
	s := ownServer(t)
	pool, err := s.connect("pool_max_conns=12")
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	schema := newSchema(t, pool)
	guards := []*idem.Guard{guardOn(t, open(t, pool, idempg.Config{Schema: schema})), guardOn(t, open(t, pool, idempg.Config{Schema: schema}))}

	// Its function runs all the time: a restart is no reason to end it.
	// Its store is otherwise idle: a backend that waits for a lock exits without announcing the crash.
	holderStore := open(t, pool, idempg.Config{Schema: schema})
	holder, session := guardOn(t, holderStore), holderStore.Owner()
	finish, long := make(chan struct{}), make(chan error, 1)
	go func() {
		_, err := idem.Do(t.Context(), holder, order, nil, func(ctx context.Context, _ *idem.Attempt) (int, error) {
			select {
			case <-finish:
				return 1, nil
			case <-ctx.Done():
				return 0, idem.Unknown(context.Cause(ctx))
			}
		})
		long <- err
	}()

	const keys = 12000
	var runs [keys]atomic.Int64
	var answered [keys]atomic.Bool
	var next atomic.Int64
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	call := func(ctx context.Context, g *idem.Guard, i int) error {
		_, err := idem.Do(ctx, g, idem.Key{Scope: "killed", ID: strconv.Itoa(i)}, nil, func(context.Context, *idem.Attempt) (int, error) {
			runs[i].Add(1)
			return i, nil
		})
		if err == nil {
			answered[i].Store(true)
		}
		return err
	}
	var working sync.WaitGroup
	for w := range 8 {
		working.Go(func() {
			for ctx.Err() == nil {
				if i := int(next.Add(1) / 2); i < keys { // each key by two callers
					_ = call(ctx, guards[w%2], i)
				} else {
					return
				}
			}
		})
	}
	for range 3 {
		time.Sleep(300 * time.Millisecond)
		s.restart(t)
		// A store that misses the time between the crashes sees one long outage, which outlasts its session.
		require.Eventually(t, func() bool { return holderStore.Owner() == session }, time.Minute, 5*time.Millisecond, "the session returns")
	}
	before := next.Load()
	require.Eventually(t, func() bool { return next.Load() > before+50 || next.Load() >= 2*keys }, time.Minute, 10*time.Millisecond, "work goes on")
	cancel()
	working.Wait()
	close(finish)
	require.NoError(t, <-long)

	counts := make(map[string]int)
	for i := range min(int(next.Load()/2), keys) {
		ran, known := runs[i].Load(), answered[i].Load()
		err := call(t.Context(), guards[i%2], i)
		switch {
		case err == nil && runs[i].Load() == 1:
			counts["done once"]++
		case (errors.Is(err, idem.ErrInProgress) || errors.Is(err, idem.ErrInterrupted)) && !known && runs[i].Load() == ran:
			counts["refused: its end is not known"]++
		default:
			t.Errorf("key %d has run %d times, then %d, answered %t: %v", i, ran, runs[i].Load(), known, err)
		}
	}
	t.Log(counts)
	require.NotZero(t, counts["done once"])
}

// TestServerHangs: the server stands still. Calls end after the timeout, and what they have asked for is not done later.
func TestServerHangs(t *testing.T) {
	needs.Time(t)
	s := ownServer(t)
	pool, err := s.connect("pool_max_conns=8")
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	const timeout = 500 * time.Millisecond
	schema := newSchema(t, pool)
	impatient := guardOn(t, openImpatient(t, pool, idempg.Config{Schema: schema, Timeout: timeout}))
	patient := guardOn(t, open(t, pool, idempg.Config{Schema: schema}))
	var runs atomic.Int64
	call := func(g *idem.Guard, i int) error {
		_, err := idem.Do(t.Context(), g, idem.Key{Scope: "hangs", ID: fmt.Sprint(i)}, nil, func(context.Context, *idem.Attempt) (int, error) {
			runs.Add(1)
			return i, nil
		})
		return err
	}
	require.NoError(t, call(patient, -1))
	goroutines := runtime.NumGoroutine()

	s.signal(t, syscall.SIGSTOP)
	began := time.Now()
	const calls = 200
	var running sync.WaitGroup
	for i := range calls {
		running.Go(func() {
			if call(impatient, i) == nil {
				t.Error("a call has succeeded without a server")
			}
		})
	}
	running.Wait()
	require.Less(t, time.Since(began), 40*timeout)
	require.Zero(t, runs.Load()-1)
	require.LessOrEqual(t, pool.Stat().TotalConns(), int32(8))
	require.Less(t, runtime.NumGoroutine(), goroutines+100, "of 200 calls")
	s.signal(t, syscall.SIGCONT)

	for i := range calls { // a claim that came late is removed soon
		require.Eventually(t, func() bool { return call(patient, i) == nil }, time.Minute, time.Millisecond)
	}
	require.EqualValues(t, 1+calls, runs.Load())
}
