package guard_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
)

func TestSettleRefuses(t *testing.T) {
	t.Parallel()
	g := openTxGuard(t)
	_, err := g.Settle(t.Context(), order, idem.NotDone(), "x")
	require.ErrorIs(t, err, idem.ErrNotFound)
	_, err = idem.Do(t.Context(), g, order, nil, func(context.Context, *idem.Attempt) (int, error) {
		_, err := g.Settle(t.Context(), order, idem.Done(1), "x")
		require.ErrorIs(t, err, idem.ErrNotInterrupted, "it runs")
		return 1, nil
	})
	require.NoError(t, err)
	_, err = g.Settle(t.Context(), order, idem.Done(2), "x")
	require.ErrorIs(t, err, idem.ErrNotInterrupted, "it is completed")
	require.NoError(t, g.Store().Delete(t.Context(), order, stored(t, g.Store()).Version))

	interrupt(t, g)
	before := stored(t, g.Store())
	for name, tt := range map[string]struct {
		verdict idem.Verdict
		reason  string
	}{
		"still unknown":   {idem.StillUnknown(), "x"},
		"no failure":      {idem.FailedWith("", nil), "x"},
		"no JSON":         {idem.Done(make(chan int)), "x"},
		"no reason":       {idem.NotDone(), " "},
		"too long":        {idem.NotDone(), strings.Repeat("x", 901)},
		"value too large": {idem.Done(make([]byte, idem.MaxValueBytes+1)), "x"},
	} {
		_, err := g.Settle(t.Context(), order, tt.verdict, tt.reason)
		require.ErrorIs(t, err, idem.ErrInvalidInput, name)
		require.Equal(t, before, stored(t, g.Store()))
	}
	_, err = g.Settle(t.Context(), order, idem.NotDone(), "x", idem.WithRetention(0))
	require.ErrorIs(t, err, idem.ErrInvalidPolicy)
	_, err = g.Settle(t.Context(), order, idem.NotDone(), strings.Repeat("x", 900))
	require.NoError(t, err)
}

// TestSettleALock: a record that stands for no work can be released, not be done.
func TestSettleALock(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{"lock", "outbox.chunk"} {
		g := memoryGuard(t)
		_, err := g.Store().Create(t.Context(), idem.Record{Key: order, State: idem.Interrupted, Kind: kind, ExpiresAt: time.Now().Add(time.Hour)})
		require.NoError(t, err)
		for _, v := range []idem.Verdict{idem.Done(1), idem.DoneNotKept(), idem.FailedWith(1, errDeclined)} {
			_, err := g.Settle(t.Context(), order, v, "x")
			require.ErrorIs(t, err, idem.ErrInvalidInput)
			require.ErrorContains(t, err, "has no outcome")
		}
		_, err = g.Settle(t.Context(), order, idem.NotDone(), "its process is gone")
		require.NoError(t, err)
	}
}

// TestSettleTooLate: somebody else was faster, and what they did stays.
func TestSettleTooLate(t *testing.T) {
	t.Parallel()
	for name, v := range map[string]idem.Verdict{"done": idem.Done(1), "not done": idem.NotDone()} {
		for _, removed := range []bool{true, false} {
			t.Run(fmt.Sprintf("%s, removed: %t", name, removed), func(t *testing.T) {
				t.Parallel()
				store := newHookStore()
				g := guardOn(t, store)
				interrupt(t, g)
				store.onGet = func(ctx context.Context, key idem.Key) (idem.Record, error) {
					found, err := store.MemoryStore.Get(ctx, key)
					require.NoError(t, err)
					if removed {
						return found, store.MemoryStore.Delete(ctx, key, found.Version)
					}
					_, err = store.MemoryStore.Swap(ctx, found.Version, found)
					return found, err
				}
				_, err := g.Settle(t.Context(), order, v, "found at the provider")
				require.ErrorIs(t, err, map[bool]error{true: idem.ErrNotFound, false: idem.ErrConflict}[removed])
			})
		}
	}
}
