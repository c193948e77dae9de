package guard_test

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/core/retry"
)

// acknowledgingLate returns a store that writes every renewal immediately, but acknowledges those
// that late selects only after two leases. Renewals are numbered from 1.
func acknowledgingLate(late func(renewal int64) bool) *hookStore {
	store := newHookStore()
	var renewals atomic.Int64
	store.onSwap = func(ctx context.Context, version uint64, rec idem.Record) (idem.Record, error) {
		rec, err := store.MemoryStore.Swap(ctx, version, rec)
		if err == nil && rec.State == idem.Processing && late(renewals.Add(1)) {
			time.Sleep(2 * lease)
		}
		return rec, err
	}
	return store
}

// Work outlasts each stall after which the store confirms its key in time, and no other.
func TestRenewalsThatAreAcknowledgedLate(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		late  func(renewal int64) bool
		cause error
	}{
		"one":          {func(n int64) bool { return n == 1 }, nil},
		"two, apart":   {func(n int64) bool { return n == 1 || n == 4 }, nil},
		"two in a row": {func(n int64) bool { return n <= 2 }, idem.ErrLeaseLost},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var cause error
				g := guardOn(t, acknowledgingLate(tt.late))
				_, err := idem.Do(t.Context(), g, order, nil, func(ctx context.Context, _ *idem.Attempt) (int, error) {
					retry.Sleep(ctx, 10*lease)
					cause = context.Cause(ctx)
					return 1, nil
				})
				require.NoError(t, err)
				require.ErrorIs(t, cause, tt.cause)
			})
		})
	}
}

func TestStepStopsWaitingForTheLeaseWithItsContext(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := guardOn(t, acknowledgingLate(func(n int64) bool { return n == 1 }))
		var stepErr error
		var waited time.Duration
		_, err := idem.Do(t.Context(), g, order, nil, func(ctx context.Context, a *idem.Attempt) (int, error) {
			time.Sleep(lease)
			ctx, cancel := context.WithTimeout(ctx, time.Second)
			defer cancel()
			began := time.Now()
			_, stepErr = idem.Step(ctx, a, "unconfirmed", func(ctx context.Context) (int, error) {
				return mustNotRun[int](t)(ctx, a)
			})
			waited = time.Since(began)
			time.Sleep(2 * lease) // until the renewal is acknowledged
			return 1, nil
		})
		require.NoError(t, err)
		require.ErrorIs(t, stepErr, context.DeadlineExceeded)
		require.Equal(t, time.Second, waited)
	})
}

// The work was cancelled halfway, so its plain error must not release the key, even though the
// renewal succeeds in the end.
func TestOverdueRenewalInterruptsTheKey(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		store := newTimedStore(0)
		store.overrun.Store(int64(lease * 2 / 3))
		g := guardOn(t, patientServer{store})
		_, err := idem.Do(t.Context(), g, order, nil, func(ctx context.Context, _ *idem.Attempt) (int, error) {
			<-ctx.Done()
			time.Sleep(lease / 6) // until the renewal is acknowledged
			return 0, errDeclined
		})
		require.ErrorIs(t, err, idem.ErrInterrupted)
		_, err = idem.Do(t.Context(), g, order, nil, mustNotRun[int](t))
		require.ErrorIs(t, err, idem.ErrInterrupted)
	})
}

// patientServer completes a Swap whatever its deadline.
type patientServer struct{ *timedStore }

func (s patientServer) Swap(ctx context.Context, version uint64, rec idem.Record) (idem.Record, error) {
	return s.timedStore.Swap(context.WithoutCancel(ctx), version, rec)
}

func TestStalledClaimantLeavesItsSuccessorAlone(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		memory := idem.NewMemoryStore(idem.MemoryConfig{})
		other, successor := guardOn(t, memory), make(chan error, 1)
		g := guardOn(t, stalledClaims{memory, func() {
			time.Sleep(2 * lease)
			go func() {
				_, err := idem.Do(t.Context(), other, order, nil, func(context.Context, *idem.Attempt) (int, error) {
					time.Sleep(time.Second)
					return 7, nil
				}, rerun())
				successor <- err
			}()
			synctest.Wait()
		}}, idem.WithSecret(memory.Secret()))

		_, err := idem.Do(t.Context(), g, order, nil, mustNotRun[int](t), rerun())
		require.NoError(t, <-successor)
		require.ErrorContains(t, err, "nothing was run")
		require.Equal(t, "7", string(stored(t, memory).Value))
	})
}

// A duplicate that cannot reconcile the key changes its record, but does not take it over.
func TestStalledClaimantKeepsAKeyThatWasNotReconciled(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		memory := idem.NewMemoryStore(idem.MemoryConfig{})
		undecided := idem.WithRecovery(idem.Reconcile(func(context.Context, idem.Record) (idem.Verdict, error) {
			return idem.Verdict{}, errDisk
		}))
		other := guardOn(t, memory)
		g := guardOn(t, stalledClaims{memory, func() {
			time.Sleep(2 * lease)
			claim := stored(t, memory)
			_, err := idem.Do(t.Context(), other, order, nil, mustNotRun[int](t), undecided)
			require.ErrorIs(t, err, idem.ErrInterrupted)
			require.NotEqual(t, claim.Version, stored(t, memory).Version)
		}}, idem.WithSecret(memory.Secret()))

		res, err := idem.Do(t.Context(), g, order, nil, returns(7, nil), undecided)
		require.NoError(t, err)
		require.False(t, res.Replayed)
		require.Equal(t, "7", string(stored(t, memory).Value))
	})
}
