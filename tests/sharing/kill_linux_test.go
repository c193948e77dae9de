// Package sharing_test kills and suspends processes that share a file. Power loss is simulated in tests/store.
package sharing_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/testkit/needs"
	"github.com/idembolt/idem/internal/testkit/torture"
)

const sharers = 8

func (t task) command(ctx context.Context) *exec.Cmd {
	cmd := exec.CommandContext(ctx, os.Args[0])
	cmd.Env = append(os.Environ(), childEnv+"=1", "GORACE=atexit_sleep_ms=0")
	cmd.Stdin, cmd.Stderr = bytes.NewReader(must(json.Marshal(t))), new(bytes.Buffer)
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	return cmd
}

// fleet keeps eight sharers and one operator running.
type fleet struct {
	history
	path    string
	reports *os.File
	slots   [sharers + 1]atomic.Pointer[os.Process]
	kills   atomic.Int64 // of sharers
	visits  atomic.Int64 // that the operator finished
}

// keep fills a slot with one process after another.
func (f *fleet) keep(ctx context.Context, slot int, random *rand.Rand) error {
	for turn := random.IntN(4); ; turn++ {
		role := "sharer"
		if slot == sharers {
			role = []string{"service", "ls", "snapshot", "compact"}[turn%4]
			time.Sleep(time.Duration(random.IntN(200)) * time.Millisecond) // leave the sharers to themselves
		}
		cmd := f.task(role, f.path, random.Uint64()).command(ctx)
		cmd.Stdout = f.reports
		if err := cmd.Start(); err != nil {
			return err
		}
		f.slots[slot].Store(cmd.Process)
		err := cmd.Wait()
		killed := cmd.ProcessState.Sys().(syscall.WaitStatus).Signal() == syscall.SIGKILL
		switch {
		case err != nil && !killed:
			return fmt.Errorf("%w: %s", err, cmd.Stderr)
		case killed && slot < sharers:
			f.kills.Add(1)
		case !killed && slot == sharers:
			f.visits.Add(1)
		}
	}
}

// disturb signals one process, or occasionally all of them.
func (f *fleet) disturb(random *rand.Rand) {
	victims := f.slots[random.IntN(len(f.slots)):][:1]
	if random.IntN(50) == 0 {
		victims = f.slots[:]
	}
	plans := [][]os.Signal{{os.Kill}, {os.Kill}, {syscall.SIGSTOP, os.Kill}, {syscall.SIGSTOP, syscall.SIGCONT}}
	for _, signal := range plans[random.IntN(len(plans))] {
		time.Sleep(time.Duration(random.IntN(30_000)) * time.Microsecond)
		for i := range victims {
			if p := victims[i].Load(); p != nil {
				_ = p.Signal(signal) // it may have exited
			}
		}
	}
}

func (f *fleet) run(t *testing.T, random *rand.Rand, kills int64) {
	pipe, reports, err := os.Pipe()
	require.NoError(t, err)
	f.reports = reports
	ctx, killAll := context.WithCancel(t.Context())
	var reader, keepers sync.WaitGroup
	reader.Go(func() { f.read(t, pipe) })
	start := func(slot int) {
		random := rand.New(rand.NewPCG(random.Uint64(), 0))
		keepers.Go(func() {
			if err := f.keep(ctx, slot, random); !errors.Is(err, context.Canceled) {
				t.Error(err)
				killAll()
			}
		})
	}
	for slot := range sharers {
		start(slot)
	}
	startOperator := sync.OnceFunc(func() { start(sharers) })
	for (f.kills.Load() < kills || f.visits.Load() < 4) && !t.Failed() {
		select {
		case <-f.progress:
			startOperator()          // the file exists now
			if random.IntN(8) == 0 { // let journals fill between signals
				f.disturb(random)
			}
		case <-ctx.Done():
		case <-time.After(2 * config.LockTimeout):
			t.Error("the processes are deadlocked")
		}
	}
	killAll()
	keepers.Wait()
	assert.NoError(t, reports.Close())
	reader.Wait()
	assert.NoError(t, pipe.Close())
}

func TestTortureKills(t *testing.T) {
	needs.Time(t)
	rounds, kills := 1, torture.Size[int64](24, 12)
	if os.Getenv("IDEM_TORTURE") != "" {
		rounds, kills = 10, 100
	}
	torture.Rounds(t, rounds, func(t *testing.T, random *rand.Rand) {
		f := fleet{
			history: history{effects: map[int]string{}, answers: map[int]string{}, progress: make(chan struct{})},
			path:    filepath.Join(t.TempDir(), "idem.db"),
		}
		f.run(t, random, kills)
		t.Logf("%d kills, %d operator visits, %d effects", f.kills.Load(), f.visits.Load(), len(f.effects))

		g, err := idem.Open(f.path, options...)
		require.NoError(t, err)
		defer func() { assert.NoError(t, g.Close()) }()
		require.NoError(t, contains(t.Context(), g.Store(), f.answers))
		for n := range f.effects {
			got, err := outcome(idem.Do(t.Context(), g, key(n), nil, succeed))
			require.NoError(t, err, "key %d", n)
			require.NoError(t, f.add(fmt.Sprintln(answer, n, got)), "key %d", n)
		}
		report, err := must(g.BoltStore()).Check(t.Context())
		require.NoError(t, err)
		require.Zero(t, report.Problems, report.Findings)
	})
}

func succeed(context.Context, *idem.Attempt) ([]byte, error) { return make([]byte, 8<<10), nil }

func TestSuspendedWorkBlocksOnlyItsKey(t *testing.T) {
	path := filepath.Join(t.TempDir(), "idem.db")
	cmd := task{Role: "suspended", Path: path}.command(t.Context())
	require.NoError(t, cmd.Start())
	var status syscall.WaitStatus
	_, err := syscall.Wait4(cmd.Process.Pid, &status, syscall.WUNTRACED, nil)
	require.NoError(t, err)
	require.True(t, status.Stopped())

	next := 1
	expect := func(want error) {
		for _, open := range []func(string, ...idem.Option) (*idem.Guard, error){idem.OpenShared, idem.Open} {
			g, err := open(path, options...)
			require.NoError(t, err)
			for end := next + 20; next < end; next++ { // more than the journal holds
				_, err = idem.Do(t.Context(), g, key(next), nil, succeed)
				require.NoError(t, err)
			}
			_, err = idem.Do(t.Context(), g, key(0), nil, succeed)
			require.ErrorIs(t, err, want)
			require.NoError(t, g.Close())
		}
	}
	expect(idem.ErrInProgress)
	require.NoError(t, cmd.Process.Kill())
	require.Error(t, cmd.Wait())
	expect(idem.ErrInterrupted)
}
