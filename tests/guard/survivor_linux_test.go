package guard_test

import (
	"os/exec"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/platform/proc"
)

// survivorInput has the part by which the guard recognizes a command.
var survivorInput = idem.Parts{{Name: "argv"}}

// startSurvivor starts a process that belongs to the owner's attempt, and ends with the test.
func startSurvivor(t *testing.T, owner string) {
	t.Helper()
	worker := exec.CommandContext(t.Context(), "sh", "-c", "echo; read line")
	worker.Env = []string{proc.Mark(owner, order.String())}
	_, err := worker.StdinPipe()
	require.NoError(t, err)
	started, err := worker.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, worker.Start())
	t.Cleanup(func() { _ = worker.Wait() }) // the context has killed it

	// The environment of a process is visible only once its exec has finished.
	_, err = started.Read(make([]byte, 1))
	require.NoError(t, err)
}

// storeWithCommand returns a store that holds the owner's attempt at a command.
func storeWithCommand(t *testing.T, owner string, state idem.State) idem.Store {
	t.Helper()
	store, now := newHookStore(), time.Now()
	fp, err := idem.NewFingerprint(store.Secret(), survivorInput)
	require.NoError(t, err)
	rec := idem.Record{Key: order, State: state, Kind: kind.Run, Fingerprint: fp, Owner: owner, ExpiresAt: now.Add(time.Hour)}
	if state == idem.Processing {
		rec.LeaseUntil = now.Add(time.Minute)
	}
	_, err = store.Create(t.Context(), rec)
	require.NoError(t, err)
	return store
}

// A surviving process of a command prevents a rerun, but does not delay the answer about an attempt
// that is still running.
func TestSurvivorOfACommand(t *testing.T) {
	t.Parallel()
	const owner = "g:survived#1"
	startSurvivor(t, owner)
	for state, want := range map[idem.State]error{idem.Interrupted: idem.ErrInterrupted, idem.Processing: idem.ErrInProgress} {
		synctest.Test(t, func(t *testing.T) {
			store, began := storeWithCommand(t, owner, state), time.Now()
			_, err := idem.Do(t.Context(), guardOn(t, store), order, survivorInput, mustNotRun[string](t),
				idem.WithKind(kind.Run), idem.WithRecovery(idem.Rerun()))
			require.ErrorIs(t, err, want)
			require.Equal(t, state == idem.Interrupted, time.Since(began) > 0, "only a rerun waits for the survivor to end")
		})
	}
}

// Recording that a command was done starts no second run, so a surviving process does not block it.
func TestSurvivorAllowsAnOutcome(t *testing.T) {
	t.Parallel()
	const owner = "g:survived#2"
	startSurvivor(t, owner)
	result := map[string]int{"exit_code": 0}
	replays := func(t *testing.T, g *idem.Guard, opts ...idem.CallOption) {
		res, err := idem.Do(t.Context(), g, order, survivorInput, mustNotRun[map[string]int](t),
			append(opts, idem.WithKind(kind.Run))...)
		require.NoError(t, err)
		require.Equal(t, result, res.Value)
	}
	t.Run("reconciled", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			g := guardOn(t, storeWithCommand(t, owner, idem.Interrupted))
			replays(t, g, verdict(idem.Done(result), nil))
		})
	})
	t.Run("settled", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			g := guardOn(t, storeWithCommand(t, owner, idem.Interrupted))
			_, err := g.Settle(t.Context(), order, idem.NotDone(), "checked")
			require.ErrorIs(t, err, idem.ErrNotInterrupted)
			_, err = g.Settle(t.Context(), order, idem.Done(result), "checked")
			require.NoError(t, err)
			replays(t, g)
		})
	})
}
