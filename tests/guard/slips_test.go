package guard_test

import (
	"context"
	"path/filepath"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
)

// TestSlipsOfSetUp are errors of the call that makes them, not of a later moment.
func TestSlipsOfSetUp(t *testing.T) {
	t.Parallel()
	_, err := idem.StartJanitor(nil, idem.JanitorConfig{})
	require.ErrorContains(t, err, "needs a store")
	_, err = idem.New(nil)
	require.ErrorContains(t, err, "needs a store")
	g, err := idem.New(idem.NewMemoryStore(idem.MemoryConfig{}), idem.WithLogger(nil), idem.WithObserver(nil))
	require.NoError(t, err)
	_, err = idem.Do(t.Context(), g, order, nil, returns(1, nil))
	require.NoError(t, err)
	require.NoError(t, g.Close())
}

// TestOpenedTwice: the second opening in one process is told who holds the file.
func TestOpenedTwice(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "idem.db")
	g, err := idem.Open(path)
	require.NoError(t, err)
	defer g.Close()
	_, err = idem.Open(path, idem.WithBolt(idem.BoltConfig{LockTimeout: -1}))
	require.ErrorIs(t, err, idem.ErrLocked)
	if runtime.GOOS == "linux" { // no other system reports the holder of a lock
		require.ErrorContains(t, err, "is locked by this process")
	}
}

// TestLeaseOfATransaction is a time that somebody could wait for, however long the
// function of a DoTx takes.
func TestLeaseOfATransaction(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g, err := idem.Open(filepath.Join(t.TempDir(), "idem.db"), idem.WithPolicy(idem.Policy{Lease: time.Minute, Retention: time.Hour}))
		require.NoError(t, err)
		defer g.Close()
		let := make(chan struct{})
		done := make(chan error, 1)
		go func() {
			_, err := idem.DoTx(t.Context(), g, order, nil, func(_ context.Context, _ *idem.Tx) (int, error) { <-let; return 1, nil })
			done <- err
		}()
		for range 3 {
			time.Sleep(45 * time.Minute)
			_, err := idem.Do(t.Context(), g, order, nil, mustNotRun[int](t))
			var busy *idem.InProgressError
			require.ErrorAs(t, err, &busy)
			require.WithinDuration(t, time.Now().Add(time.Minute), busy.Record.LeaseUntil, time.Second)
		}
		close(let)
		require.NoError(t, <-done)
	})
}
