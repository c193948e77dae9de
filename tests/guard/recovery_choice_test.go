package guard_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
)

// leaveUnfinished stores an attempt that has ended without an outcome: an interrupted one, or a
// claim whose lease has expired.
func leaveUnfinished(t *testing.T, store idem.Store, state idem.State, recovery idem.RecoveryKind) idem.Record {
	t.Helper()
	now := idem.StoreNow(store)
	rec := idem.Record{
		Key: order, Kind: "func", State: state, Owner: "g:gone#1", Attempt: 1,
		OnInterrupted: recovery, ExpiresAt: now.Add(time.Hour),
	}
	if state == idem.Processing {
		rec.LeaseUntil = now.Add(-time.Minute)
	}
	rec, err := store.Create(t.Context(), rec)
	require.NoError(t, err)
	return rec
}

// The policy of the call decides, not that of the record. The exception is a transaction that finds
// a dead claim which is safe to rerun, because the work has rolled back with its owner.
func TestCallThatFailsClosedMeetsARerunRecord(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		state       idem.State
		transaction bool
		want        error
		runs        int
	}{
		"call, dead claim":          {state: idem.Processing, want: idem.ErrInterrupted},
		"call, interruption":        {state: idem.Interrupted, want: idem.ErrInterrupted},
		"transaction, dead claim":   {state: idem.Processing, transaction: true, runs: 1},
		"transaction, interruption": {state: idem.Interrupted, transaction: true, want: idem.ErrInterrupted},
	} {
		t.Run(name, func(t *testing.T) {
			g := memoryGuard(t)
			leaveUnfinished(t, g.Store(), c.state, idem.RecoveryRerun)
			opts := []idem.CallOption{idem.WithRecovery(idem.FailClosed())}
			if c.transaction {
				opts = append(opts, committing(g))
			}
			runs := 0
			_, err := idem.Do(t.Context(), g, order, nil, func(context.Context, *idem.Attempt) (int, error) {
				runs++
				return 1, nil
			}, opts...)
			require.ErrorIs(t, err, c.want)
			require.Equal(t, c.runs, runs)
		})
	}
}

func TestCallThatRerunsMeetsARecordThatFailsClosed(t *testing.T) {
	t.Parallel()
	for _, state := range []idem.State{idem.Processing, idem.Interrupted} {
		g := memoryGuard(t)
		leaveUnfinished(t, g.Store(), state, idem.RecoveryFailClosed)
		res, err := idem.Do(t.Context(), g, order, nil, returns(2, nil), idem.WithRecovery(idem.Rerun()))
		require.NoError(t, err, state)
		require.Equal(t, 2, res.Value, state)
	}
}

func TestKeptFailureLeavesTheKeyFreeForAnotherKind(t *testing.T) {
	t.Parallel()
	g, busy := memoryGuard(t), errors.New("busy")
	_, err := idem.Do(t.Context(), g, order, nil, returns(1, busy), idem.WithKeepFailure())
	require.ErrorIs(t, err, busy)
	res, err := idem.Do(t.Context(), g, order, nil, returns(2, nil), idem.WithKind("other"))
	require.NoError(t, err)
	require.False(t, res.Replayed)
	require.Equal(t, 2, res.Value)
}

// The steps of another input block a forced call only if their attempt is interrupted. A running
// one may still finish.
func TestForcedCallWouldWaitForTheStepsOfAnotherInput(t *testing.T) {
	t.Parallel()
	g := memoryGuard(t)
	_, err := idem.Do(t.Context(), g, order, "old", func(ctx context.Context, a *idem.Attempt) (int, error) {
		_, err := step(ctx, a, "reserve")
		require.NoError(t, err)
		action, _, err := g.Predict(t.Context(), order, "new", idem.WithForce())
		require.NoError(t, err)
		require.Equal(t, idem.ActionWait, action)
		return 0, idem.Unknown(errors.New("no answer"))
	})
	require.ErrorIs(t, err, idem.ErrInterrupted)
	action, _, err := g.Predict(t.Context(), order, "new", idem.WithForce())
	require.ErrorIs(t, err, idem.ErrMismatch)
	require.Equal(t, idem.ActionReject, action)
}

func TestErrorOfAReconcileFuncIsOnlyTheCause(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		verdict idem.Verdict
		err     error
	}{
		"beside a verdict that cannot be stored": {idem.Done(make(chan int)), errors.New("no answer")},
		"the stored failure of another key":      {idem.StillUnknown(), &idem.FailedError{}},
	} {
		t.Run(name, func(t *testing.T) {
			g := memoryGuard(t)
			leaveUnfinished(t, g.Store(), idem.Interrupted, idem.RecoveryReconcile)
			res, err := idem.Do(t.Context(), g, order, nil, mustNotRun[int](t), verdict(c.verdict, c.err))
			require.ErrorIs(t, err, idem.ErrInterrupted)
			require.ErrorIs(t, err, c.err)
			require.False(t, res.Replayed)
		})
	}
}

func TestUndecidedReconcileNamesItsRecordWhileWritesFail(t *testing.T) {
	t.Parallel()
	store := newHookStore()
	found := leaveUnfinished(t, store, idem.Interrupted, idem.RecoveryReconcile)
	store.onSwap = func(context.Context, uint64, idem.Record) (idem.Record, error) {
		return idem.Record{}, idem.ErrUnavailable
	}
	res, err := idem.Do(t.Context(), guardOn(t, store), order, nil, mustNotRun[int](t), verdict(idem.StillUnknown(), nil))
	var interrupted *idem.InterruptedError
	require.ErrorAs(t, err, &interrupted)
	require.Equal(t, found, interrupted.Record)
	require.Equal(t, found, res.Record)
}
