package idem

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// The function may return as soon as it is cancelled, before the loss of its owner has reached the lease.
func TestStopReportsALossThatCancelledTheWork(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g, err := New(NewMemoryStore(MemoryConfig{}))
		require.NoError(t, err)
		defer g.Close()
		var notified atomic.Bool
		stopped := make(chan struct{})
		a := newAttempt(g, &call{callSettings: &g.settings.call}, &Record{}, time.Now())
		a.call.rules.Losing = func(time.Time) {
			first := !notified.Swap(true)
			if first {
				<-stopped
			}
		}
		l := &a.lease
		l.start(t.Context(), a)
		go l.loseOwner(ErrUnavailable)
		synctest.Wait()

		_, lost := l.stop()
		close(stopped)
		synctest.Wait()
		require.ErrorIs(t, lost, ErrLeaseLost)
		require.EqualValues(t, 1, g.Counters().LeaseLost)
	})
}
