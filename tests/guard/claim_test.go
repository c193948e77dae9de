package guard_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
)

// TestClaimedRecord is what others see of an attempt at work.
func TestClaimedRecord(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := memoryGuard(t)
		fp, err := idem.NewFingerprint(g.Store().(*idem.MemoryStore).Secret(), pay)
		require.NoError(t, err)
		_, err = idem.Do(t.Context(), g, order, pay, func(context.Context, *idem.Attempt) (int, error) {
			rec, now := stored(t, g.Store()), time.Now().UTC()
			require.Regexp(t, "^g:[0-9a-f]{32}#[0-9a-f]{16}$", rec.Owner)
			require.Equal(t, idem.Record{
				Key: order, State: idem.Processing, Fingerprint: fp, Kind: "pay", TraceID: "trace-1",
				Owner: rec.Owner, Attempt: 1, Version: 1, Size: rec.Size, OnInterrupted: idem.RecoveryFailClosed,
				CreatedAt: now, StartedAt: now, UpdatedAt: now,
				LeaseUntil: now.Add(lease), ExpiresAt: now.Add(lease + 97*day),
				Floor: idem.Floor{Surplus: 96 * day, Retention: day, BoundHours: 2330},
			}, rec)
			return 1, nil
		}, idem.WithKind("pay"), idem.WithTraceID("trace-1"))
		require.NoError(t, err)
	})
}

// TestTransactionFindsItsKeyTaken by another one, between reading the record and holding it.
func TestTransactionFindsItsKeyTaken(t *testing.T) {
	t.Parallel()
	g := openTxGuard(t)
	interrupt(t, g)
	begun, let, done := make(chan struct{}), make(chan struct{}), make(chan error, 1)
	other := func() {
		_, err := idem.DoTx(context.Background(), g, order, nil, func(context.Context, *idem.Tx) (string, error) {
			close(begun)
			<-let
			return "other", nil
		}, rerun())
		done <- err
	}
	res, err := idem.DoTx(t.Context(), g, order, nil, func(context.Context, *idem.Tx) (string, error) { panic("ran") },
		reconciling(func(context.Context, idem.Record) (idem.Verdict, error) {
			go other()
			<-begun
			return idem.NotDone(), nil
		}))
	close(let)
	require.ErrorIs(t, err, idem.ErrInProgress)
	require.Equal(t, idem.Processing, res.Record.State)
	require.NoError(t, <-done)
}

// TestRefusedClaimIsNotLookedUp: nothing was written, and a locked file would keep the
// caller waiting.
func TestRefusedClaimIsNotLookedUp(t *testing.T) {
	t.Parallel()
	for _, refusal := range []error{idem.ErrFull, idem.ErrReadOnly, &idem.LockedError{Path: "idem.db"}} {
		store := newHookStore()
		g := guardOn(t, store)
		reads := 0
		store.onGet = func(ctx context.Context, key idem.Key) (idem.Record, error) {
			reads++
			return store.MemoryStore.Get(ctx, key)
		}
		store.onCreate = func(context.Context, idem.Record) (idem.Record, error) { return idem.Record{}, refusal }
		_, err := idem.Do(t.Context(), g, order, nil, mustNotRun[int](t))
		require.ErrorIs(t, err, refusal)
		require.ErrorContains(t, err, `claim "charge/order-1": `)
		require.Equal(t, 1, reads)
	}
}

// TestWithdrawalSparesOthers: the claim was not written, and somebody else has the key now.
func TestWithdrawalSparesOthers(t *testing.T) {
	t.Parallel()
	store := newHookStore()
	var theirs idem.Record
	store.onCreate = func(context.Context, idem.Record) (idem.Record, error) {
		theirs = seed(t, store.MemoryStore, idem.Processing, time.Minute, time.Hour)
		return idem.Record{}, errDisk
	}
	_, err := idem.Do(t.Context(), guardOn(t, store), order, pay, mustNotRun[int](t))
	require.ErrorIs(t, err, errDisk)
	require.Equal(t, theirs, stored(t, store))
}

func TestEndedCallerClaimsNothing(t *testing.T) {
	t.Parallel()
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	store := newHookStore()
	g := guardOn(t, store)
	_, err := idem.Do(ended, g, order, pay, mustNotRun[int](t))
	require.ErrorIs(t, err, context.Canceled)
	require.Zero(t, store.writes.Load())
	require.Zero(t, g.Counters().StoreError, "not the store's failure")

	_, err = idem.Do(t.Context(), g, order, pay, returns(1, nil))
	require.NoError(t, err)
	_, err = idem.Do(ended, g, order, pay, mustNotRun[int](t))
	require.ErrorIs(t, err, context.Canceled)
}

// A claim whose write was made although it reported an error is taken back.
func TestClaimOfUnknownOutcomeIsWithdrawn(t *testing.T) {
	t.Parallel()
	tests := []struct {
		name string
		err  func(hangUp context.CancelFunc) error
	}{
		{"the caller hung up", func(hangUp context.CancelFunc) error { hangUp(); return context.Canceled }},
		{"the store failed", func(context.CancelFunc) error { return errDisk }},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			store := newHookStore()
			ctx, hangUp := context.WithCancel(t.Context())
			defer hangUp()
			store.onCreate = func(ctx context.Context, rec idem.Record) (idem.Record, error) {
				_, err := store.MemoryStore.Create(ctx, rec)
				require.NoError(t, err)
				return idem.Record{}, tt.err(hangUp)
			}
			g := guardOn(t, store)
			_, err := idem.Do(ctx, g, order, pay, mustNotRun[int](t))
			require.Error(t, err)
			_, err = store.Get(t.Context(), order)
			require.ErrorIs(t, err, idem.ErrNotFound)
			store.onCreate = nil
			_, err = idem.Do(t.Context(), g, order, pay, returns(1, nil))
			require.NoError(t, err)
		})
	}
}

// A takeover that is taken back leaves the interruption as it was, so that a
// stricter policy still sees it.
func TestTakeoverOfUnknownOutcomeIsPutBack(t *testing.T) {
	t.Parallel()
	store := newHookStore()
	g := guardOn(t, store)
	before := seed(t, store.MemoryStore, idem.Interrupted, 0, time.Hour)
	fails := true
	store.onSwap = func(ctx context.Context, version uint64, rec idem.Record) (idem.Record, error) {
		rec, err := store.MemoryStore.Swap(ctx, version, rec)
		if fails {
			fails = false
			return idem.Record{}, errDisk
		}
		return rec, err
	}
	_, err := idem.Do(t.Context(), g, order, pay, mustNotRun[int](t), rerun())
	require.ErrorIs(t, err, errDisk)
	after := stored(t, store)
	require.Greater(t, after.Version, before.Version)
	after.Version, after.Size = before.Version, before.Size
	require.Equal(t, before, after)
	_, err = idem.Do(t.Context(), g, order, pay, mustNotRun[int](t))
	require.ErrorIs(t, err, idem.ErrInterrupted)
}
