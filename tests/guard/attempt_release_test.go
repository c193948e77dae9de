package guard_test

import (
	"context"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
)

func TestUnfinishedWorkKeepsItsValueOnlyOnRequest(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		err     error
		options []idem.CallOption
		kept    string
	}{
		"plain error":     {errDeclined, nil, ""},
		"unknown outcome": {idem.Unknown(errDeclined), nil, ""},
		"kept failure":    {errDeclined, []idem.CallOption{idem.WithKeepFailure()}, "7"},
	} {
		t.Run(name, func(t *testing.T) {
			g := memoryGuard(t)
			_, err := idem.Do(t.Context(), g, order, nil, func(ctx context.Context, a *idem.Attempt) (int, error) {
				_, err := step(ctx, a, "first")
				require.NoError(t, err)
				return 7, tt.err
			}, tt.options...)
			require.ErrorIs(t, err, errDeclined)
			require.Equal(t, tt.kept, string(stored(t, g.Store()).Value))
		})
	}
}

// The write freed the key although its answer was lost, so the next attempt took nothing over.
func TestUnconfirmedKeptFailureIsFollowedByAnotherAttempt(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		store := newHookStore()
		next := guardOn(t, store.MemoryStore)
		store.onSwap = func(ctx context.Context, version uint64, rec idem.Record) (idem.Record, error) {
			if current, err := store.MemoryStore.Swap(ctx, version, rec); err != nil {
				return current, err
			}
			_, err := idem.Do(ctx, next, order, nil, returns(7, nil))
			require.NoError(t, err)
			return idem.Record{}, io.EOF
		}
		g := guardOn(t, store)
		_, err := idem.Do(t.Context(), g, order, nil, returns(0, errDeclined), idem.WithKeepFailure())
		require.ErrorIs(t, err, errDeclined)
		require.NotErrorIs(t, err, idem.ErrNotRecorded)
		require.Zero(t, g.Counters().LeaseLost)
		require.Equal(t, "7", string(stored(t, store).Value))
	})
}

// The key was never free, so the caller must not be told that a retry would run the work.
func TestUnconfirmedReleaseOfAKeyThatWasSettled(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const short = 3 * time.Second
		store := newHookStore()
		operator := guardOn(t, store.MemoryStore)
		store.onDelete = func(ctx context.Context, key idem.Key, version uint64) error {
			if stored(t, store).State != idem.Processing {
				return store.MemoryStore.Delete(ctx, key, version)
			}
			time.Sleep(2 * short)
			_, err := operator.Settle(ctx, key, idem.Done(7), "charged manually")
			require.NoError(t, err)
			return io.EOF
		}
		g := guardOn(t, store, idem.WithPolicy(idem.Policy{Retention: time.Hour, Lease: short}))
		_, err := idem.Do(t.Context(), g, order, nil, returns(0, errDeclined))
		require.ErrorIs(t, err, idem.ErrNotRecorded)
		require.ErrorIs(t, err, idem.ErrLeaseLost)
		require.Equal(t, "7", string(stored(t, store).Value))
	})
}
