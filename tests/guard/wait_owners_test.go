package guard_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
)

func TestWaitLimitSpansSuccessiveOwners(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		store, end := idem.NewMemoryStore(idem.MemoryConfig{}), time.Now().Add(time.Hour)
		first, err := store.Create(t.Context(), idem.Record{
			Key: order, State: idem.Processing, Owner: "first", LeaseUntil: end, ExpiresAt: end,
		})
		require.NoError(t, err)
		tookOver := make(chan error, 1)
		time.AfterFunc(3*time.Second, func() {
			second := first
			second.Owner = "second"
			_, err := store.Swap(t.Context(), first.Version, second)
			tookOver <- err
		})

		began := time.Now()
		_, err = idem.Do(t.Context(), guardOn(t, store), order, nil, mustNotRun[int](t), idem.WithWait(5*time.Second))
		require.Equal(t, 5*time.Second, time.Since(began))
		require.NoError(t, <-tookOver)
		var running *idem.InProgressError
		require.ErrorAs(t, err, &running)
		require.Equal(t, "second", running.Record.Owner)
		require.EqualError(t, err, running.Error(), "nothing ended the waiting early")
	})
}

func TestNestedCallWaitsForTheKeyOfAnotherCaller(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g, other := memoryGuard(t), make(chan error, 1)
		go func() {
			_, err := idem.Do(t.Context(), g, order, nil, func(context.Context, *idem.Attempt) (int, error) {
				time.Sleep(time.Second)
				return 7, nil
			})
			other <- err
		}()
		synctest.Wait()

		checkout := idem.Key{Scope: "checkout", ID: "cart-1"}
		res, err := idem.Do(t.Context(), g, checkout, nil, func(ctx context.Context, _ *idem.Attempt) (int, error) {
			charge, err := idem.Do(ctx, g, order, nil, mustNotRun[int](t), idem.WithWait(time.Minute))
			return charge.Value, err
		})
		require.NoError(t, <-other)
		require.NoError(t, err)
		require.Equal(t, 7, res.Value)
	})
}
