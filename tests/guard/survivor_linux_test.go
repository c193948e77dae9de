package guard_test

import (
	"os/exec"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/platform/procid"
)

// A surviving process of a command prevents a rerun, but does not delay the answer about an attempt
// that is still running.
func TestSurvivorOfACommand(t *testing.T) {
	t.Parallel()
	const owner = "g:survived#1"
	worker := exec.CommandContext(t.Context(), "sh", "-c", "echo; read line")
	worker.Env = []string{procid.Mark(owner, order.String())}
	_, err := worker.StdinPipe()
	require.NoError(t, err)
	started, err := worker.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, worker.Start())
	t.Cleanup(func() { _ = worker.Wait() }) // the context has killed it

	// The environment of a process is visible only once its exec has finished.
	_, err = started.Read(make([]byte, 1))
	require.NoError(t, err)

	for state, want := range map[idem.State]error{idem.Interrupted: idem.ErrInterrupted, idem.Processing: idem.ErrInProgress} {
		synctest.Test(t, func(t *testing.T) {
			store, input, began := newHookStore(), idem.Parts{{Name: "argv"}}, time.Now()
			fp, err := idem.NewFingerprint(store.Secret(), input)
			require.NoError(t, err)
			rec := idem.Record{Key: order, State: state, Kind: kind.Run, Fingerprint: fp, Owner: owner, ExpiresAt: began.Add(time.Hour)}
			if state == idem.Processing {
				rec.LeaseUntil = began.Add(time.Minute)
			}
			_, err = store.Create(t.Context(), rec)
			require.NoError(t, err)

			_, err = idem.Do(t.Context(), guardOn(t, store), order, input, mustNotRun[string](t),
				idem.WithKind(kind.Run), idem.WithRecovery(idem.Rerun()))
			require.ErrorIs(t, err, want)
			require.Equal(t, state == idem.Interrupted, time.Since(began) > 0, "only a rerun waits for the survivor to end")
		})
	}
}
