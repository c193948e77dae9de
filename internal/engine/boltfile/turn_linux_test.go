package boltfile_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/engine/boltfile"
)

// A sharer writes without a pause, so the waiter never finds the file free during the turn.
func TestTurnEndsWithoutALockTimeout(t *testing.T) {
	const turn, write = 50 * time.Millisecond, time.Millisecond
	for _, timeout := range []time.Duration{5 * write, crowdTimeout} {
		synctest.Test(t, func(t *testing.T) {
			path, waiting := newPath(t), config()
			waiting.LockTimeout = timeout
			sharer, began := open(t, path, config()), time.Now()
			opened := make(chan error, 1)
			go func() {
				f, err := boltfile.Open(t.Context(), path, waiting)
				if err == nil {
					err = f.Close()
				}
				opened <- err
			}()

			var err error
			for err == nil && time.Since(began) < 2*turn {
				elapse(write)
				require.NoError(t, sharer.Unlock())
				err = sharer.Relock()
			}
			require.NoError(t, <-opened)
			require.ErrorIs(t, err, boltfile.ErrLocked)
			require.WithinRange(t, time.Now(), began.Add(turn), began.Add(turn+10*time.Millisecond))
		})
	}
}

func TestWriteThatStallsInATurnTimesOthersOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		path, patient := newPath(t), config()
		patient.LockTimeout = crowdTimeout
		sharer, began := open(t, path, patient), time.Now()
		require.NoError(t, sharer.Unlock())
		require.NoError(t, sharer.Relock())
		_, err := boltfile.Open(t.Context(), path, patient)
		require.ErrorIs(t, err, boltfile.ErrLocked)
		require.Equal(t, crowdTimeout, time.Since(began))
	})
}
