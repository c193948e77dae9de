package retry

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestWriteKeepsItsLimitsBesideAnother(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		after      time.Duration // the other write began so much earlier
		otherEnded bool          // before this one began
		stopped    bool
		limit      time.Duration
		err        error
	}{
		"together":        {limit: FileLimit, err: context.DeadlineExceeded},
		"just afterwards": {otherEnded: true, limit: FileLimit, err: context.DeadlineExceeded},
		"during a stall":  {after: 20 * time.Second, limit: FileLimit, err: context.DeadlineExceeded},
		"in a shutdown":   {stopped: true, limit: Limit, err: context.Canceled},
		"during both":     {after: time.Minute, stopped: true, limit: Limit, err: context.Canceled},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				stop := make(chan struct{})
				if c.stopped {
					close(stop)
				}
				writes := Writes{Wait: WaitOf(File{}), Stop: stop, Share: true}
				_, endOther := writes.Begin()
				time.Sleep(c.after)
				if c.otherEnded {
					endOther()
				}
				began := time.Now()
				ctx, end := writes.Begin()
				defer end()
				if !c.otherEnded {
					endOther()
				}

				time.Sleep(Limit - 1)
				require.False(t, Overdue(ctx))
				<-ctx.Done()
				require.True(t, Overdue(ctx))
				require.Equal(t, c.limit, time.Since(began))
				require.Equal(t, c.err, ctx.Err())
			})
		})
	}
}

func TestSharedContextEndsWithItsLastWrite(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		writes := Writes{Wait: WaitOf(File{}), Share: true}
		first, endFirst := writes.Begin()
		_, endSecond := writes.Begin()
		endFirst()
		require.NoError(t, first.Err())
		endSecond()
		require.ErrorIs(t, first.Err(), context.Canceled)
	})
}
