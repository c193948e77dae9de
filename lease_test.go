package idem

import (
	"context"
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
		ctx, cancel := context.WithCancelCause(t.Context())
		var notified atomic.Bool
		stopped := make(chan struct{})
		l := startLease(ctx, g, leaseTerms{length: time.Minute}, Record{}, time.Now(), cancel, func(time.Time) {
			first := !notified.Swap(true)
			if first {
				<-stopped
			}
		})
		go l.loseOwner(ErrUnavailable)
		synctest.Wait()

		_, lost := l.stop()
		close(stopped)
		synctest.Wait()
		require.ErrorIs(t, lost, ErrLeaseLost)
		require.EqualValues(t, 1, g.Counters().LeaseLost)
	})
}
