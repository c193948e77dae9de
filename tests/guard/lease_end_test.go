package guard_test

import (
	"context"
	"io"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
)

// Work that ignores the end of its session no longer holds the key, but its result still counts.
func TestLostSessionEndsTheRenewals(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		session, cut := context.WithCancel(t.Context())
		defer cut()
		store := &sessionStore{newHookStore(), session}
		g := guardOn(t, store)
		_, err := idem.Do(t.Context(), g, order, nil, func(context.Context, *idem.Attempt) (int, error) {
			claim := stored(t, store)
			cut()
			synctest.Wait()
			require.EqualValues(t, 1, g.Counters().LeaseLost, "the loss is reported when it happens")
			time.Sleep(lease)
			require.Equal(t, claim, stored(t, store))
			return 1, nil
		})
		require.NoError(t, err)
		require.EqualValues(t, 1, g.Counters().LeaseLost)
		require.EqualValues(t, 1, g.Counters().Executed)
	})
}

// slowSessionEnd is the cause of a session's end that takes a second to tell its details.
type slowSessionEnd struct{ error }

func (slowSessionEnd) Takeover() time.Time {
	time.Sleep(time.Second)
	return time.Now()
}

func TestSessionThatEndsWithTheWorkLosesNoLease(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		session, cut := context.WithCancelCause(t.Context())
		defer cut(nil)
		g := guardOn(t, &sessionStore{newHookStore(), session})
		_, err := idem.Do(t.Context(), g, order, nil, func(context.Context, *idem.Attempt) (int, error) {
			cut(slowSessionEnd{io.EOF})
			return 1, nil
		})
		require.NoError(t, err)
		time.Sleep(lease)
		require.Zero(t, g.Counters().LeaseLost)
	})
}

// Timers of the same instant fire in a random order, so the rounds cover both orders.
func TestWorkThatEndsAsItsRenewalIsDueLosesNoLease(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		store := newHookStore()
		g := guardOn(t, store)
		for range 40 {
			_, err := idem.Do(t.Context(), g, order, nil, func(context.Context, *idem.Attempt) (int, error) {
				time.Sleep(lease / 3)
				return 1, nil
			}, idem.WithForce())
			require.NoError(t, err)
		}
		writes := store.writes.Load()
		time.Sleep(lease)
		require.Equal(t, writes, store.writes.Load())
		require.Zero(t, g.Counters().LeaseLost)
	})
}

// watchedSession never ends, and counts the functions that context.AfterFunc keeps for its end.
type watchedSession struct {
	context.Context
	done    chan struct{}
	watches atomic.Int64
}

func (s *watchedSession) Done() <-chan struct{} { return s.done }

func (s *watchedSession) AfterFunc(func()) (stop func() bool) {
	s.watches.Add(1)
	return func() bool {
		s.watches.Add(-1)
		return true
	}
}

// A session lasts as long as its process, so it must keep nothing of the attempts that have ended.
func TestEndedAttemptStopsWatchingItsSession(t *testing.T) {
	t.Parallel()
	session := &watchedSession{Context: context.Background(), done: make(chan struct{})}
	g := guardOn(t, &sessionStore{newHookStore(), session})
	res, err := idem.Do(t.Context(), g, order, nil, func(context.Context, *idem.Attempt) (int64, error) {
		return session.watches.Load(), nil
	})
	require.NoError(t, err)
	require.EqualValues(t, 1, res.Value)
	require.Zero(t, session.watches.Load())
}

func TestStepOfAnEndedAttemptWaitsForNoRenewal(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var ended *idem.Attempt
		_, err := idem.Do(t.Context(), memoryGuard(t), order, nil, func(_ context.Context, a *idem.Attempt) (int, error) {
			ended = a
			return 1, nil
		})
		require.NoError(t, err)
		time.Sleep(lease)

		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		_, err = step(ctx, ended, "late")
		require.ErrorIs(t, err, idem.ErrLeaseLost)
		require.NoError(t, ctx.Err())
	})
}

// On a server, other errors of a step's write are retried as an outage.
func TestStepThatLostItsLeaseIsNotRetried(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		store := newOutageStore(io.EOF, false)
		_, err := idem.Do(t.Context(), guardOn(t, store), order, nil, func(ctx context.Context, a *idem.Attempt) (int, error) {
			var lost time.Time
			_, err := idem.Step(ctx, a, "long", func(ctx context.Context) (int, error) {
				require.NoError(t, store.Delete(ctx, order, a.Version()))
				<-ctx.Done()
				lost = time.Now()
				return 1, nil
			})
			require.ErrorIs(t, err, idem.ErrLeaseLost)
			require.Zero(t, time.Since(lost))
			return 0, err
		})
		require.ErrorIs(t, err, idem.ErrLeaseLost)
	})
}
