package guard_test

import (
	"context"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
)

// storeWithFewReads fails the test instead of letting a caller read for ever.
func storeWithFewReads(t *testing.T) *hookStore {
	store, reads := newHookStore(), 0
	store.onGet = func(ctx context.Context, key idem.Key) (idem.Record, error) {
		reads++
		require.Less(t, reads, 100, "the caller spins")
		return store.MemoryStore.Get(ctx, key)
	}
	return store
}

func TestForgetRemovesADeadClaimOnlyIfItIsSafeToRerun(t *testing.T) {
	t.Parallel()
	for recovery, c := range map[idem.RecoveryKind]struct{ forget, get error }{
		idem.RecoveryRerun:      {get: idem.ErrNotFound},
		idem.RecoveryFailClosed: {forget: idem.ErrInterrupted},
	} {
		store := storeWithFewReads(t)
		leaveUnfinished(t, store, idem.Processing, recovery)
		require.ErrorIs(t, guardOn(t, store).Forget(t.Context(), order), c.forget)
		_, err := store.Get(t.Context(), order)
		require.ErrorIs(t, err, c.get)
	}
}

func TestForgetRemovesTheResultOfAnOwnerThatJustExited(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		memory := idem.NewMemoryStore(idem.MemoryConfig{})
		owner := guardOn(t, memory)
		go func() { _, _ = idem.Do(t.Context(), owner, order, nil, sleeps(time.Second, 7, nil)) }()
		synctest.Wait()
		store := exiting{memory, func() { time.Sleep(2 * time.Second) }}
		require.NoError(t, guardOn(t, store, idem.WithSecret(memory.Secret())).Forget(t.Context(), order))
		_, err := memory.Get(t.Context(), order)
		require.ErrorIs(t, err, idem.ErrNotFound)
	})
}

func TestForgetReportsARefusedDelete(t *testing.T) {
	t.Parallel()
	store := storeWithFewReads(t)
	seed(t, store.MemoryStore, idem.Completed, 0, time.Hour)
	store.onDelete = func(context.Context, idem.Key, uint64) error { return idem.ErrReadOnly }
	require.ErrorIs(t, guardOn(t, store).Forget(t.Context(), order), idem.ErrReadOnly)
}

func TestSettleReportsAnOutage(t *testing.T) {
	t.Parallel()
	store := newHookStore()
	leaveUnfinished(t, store, idem.Interrupted, idem.RecoveryFailClosed)
	store.onSwap = func(context.Context, uint64, idem.Record) (idem.Record, error) {
		return idem.Record{}, idem.ErrUnavailable
	}
	_, err := guardOn(t, store).Settle(t.Context(), order, idem.Done(1), "checked")
	require.ErrorIs(t, err, idem.ErrUnavailable)
	require.NotErrorIs(t, err, idem.ErrNotFound)
}

func TestNotDoneKeepsTheErrorOfTheAttempt(t *testing.T) {
	t.Parallel()
	g := memoryGuard(t)
	interrupt(t, g, "reserve")
	_, err := g.Settle(t.Context(), order, idem.NotDone(), "checked")
	require.NoError(t, err)
	require.Equal(t, "no answer", stored(t, g.Store()).Error)
}

// The steps stay for the rest of the grace period, which does not become a part of their retention.
func TestNotDoneKeepsTheExpiryDuringAGracePeriod(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		path := filepath.Join(t.TempDir(), "idem.db")
		open := func() *idem.Guard {
			g, err := idem.Open(path, idem.WithBolt(idem.BoltConfig{Grace: 15 * time.Minute}), idem.WithRetention(time.Hour))
			require.NoError(t, err)
			return g
		}
		g := open()
		interrupt(t, g, "reserve")
		require.NoError(t, g.Close())
		time.Sleep(97*day + time.Hour)

		g = open()
		defer func() { require.NoError(t, g.Close()) }()
		before := stored(t, g.Store())
		require.True(t, before.GraceUntil.After(before.ExpiresAt))
		_, err := g.Settle(t.Context(), order, idem.NotDone(), "checked")
		require.NoError(t, err)
		after := stored(t, g.Store())
		require.Equal(t, before.ExpiresAt, after.ExpiresAt)
		require.Equal(t, before.GraceUntil, after.GraceUntil)
		require.Equal(t, before.Steps, after.Steps)
	})
}
