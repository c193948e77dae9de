package idem

import (
	"context"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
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
		a.rules.losing = func(time.Time) {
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

// requireRenewals runs a function that checks when its lease is renewed.
func requireRenewals(t *testing.T, g *Guard, id string, lease time.Duration) {
	t.Helper()
	policy := Policy{Retention: time.Hour, Lease: lease}
	_, err := Do(t.Context(), g, Key{"timer", id}, nil, func(ctx context.Context, a *Attempt) (int, error) {
		began := time.Now()
		time.Sleep(time.Millisecond)
		for n := range time.Duration(3) {
			rec, err := g.Store().Get(ctx, a.Key())
			assert.NoError(t, err)
			assert.Equal(t, n*lease/3, rec.UpdatedAt.Sub(began), "key %s", id)
			time.Sleep(lease / 3)
		}
		return 1, ctx.Err()
	}, WithPolicy(policy))
	assert.NoError(t, err)
}

func TestAttemptsThatShareATimerRenewOnTime(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := memoryGuard(t)
		defer func() { require.NoError(t, g.Close()) }()
		var calls sync.WaitGroup
		for i, seconds := range []time.Duration{300, 30, 3, 60, 3, 600, 6} {
			calls.Go(func() { requireRenewals(t, g, strconv.Itoa(i), seconds*time.Second) })
			time.Sleep(700 * time.Millisecond)
		}
		calls.Wait()
	})
}

func TestShortCallHasNoTimerOfItsOwn(t *testing.T) {
	t.Parallel()
	g := memoryGuard(t)
	defer func() { require.NoError(t, g.Close()) }()
	_, err := Do(t.Context(), g, Key{"timer", "outer"}, nil, func(ctx context.Context, _ *Attempt) (int, error) {
		shared := g.gate.timer
		res, err := Do(ctx, g, Key{"timer", "inner"}, nil, func(_ context.Context, a *Attempt) (int, error) {
			require.Nil(t, a.lease.timer)
			require.Same(t, shared, g.gate.timer)
			return 1, nil
		})
		return res.Value, err
	}, WithPolicy(API))
	require.NoError(t, err)
	require.Nil(t, g.gate.timer)
}

// The shared timer fires late in a process that has stalled.
func TestLeaseThatIsScheduledAfterAStallAsksTheStore(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := memoryGuard(t)
		defer func() { require.NoError(t, g.Close()) }()
		_, err := Do(t.Context(), g, Key{"timer", "stalled"}, nil, func(ctx context.Context, a *Attempt) (int, error) {
			g.gate.timer.Stop()
			time.Sleep(API.Lease - API.Lease/24)
			g.gate.scheduleLeases()
			return Step(ctx, a, "next", func(context.Context) (int, error) { return 1, nil })
		})
		require.NoError(t, err)
	})
}
