package guard_test

import (
	"context"
	"errors"
	"io"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
)

// The table for every store is in idemtest/rerun.go.

func TestGuardRejectsForceAsDefault(t *testing.T) {
	t.Parallel()
	_, err := idem.New(idem.NewMemoryStore(idem.MemoryConfig{}), idem.WithForce())
	require.ErrorIs(t, err, idem.ErrInvalidInput)
}

func TestRerunDefaultsDoNotReachAdapters(t *testing.T) {
	t.Parallel()
	g, adapter := memoryGuard(t, idem.WithRerunOnChange(), idem.WithKeepFailure()), idem.WithKind("http")
	_, err := idem.Do(t.Context(), g, order, 1, returns(1, io.ErrNoProgress), adapter)
	require.ErrorIs(t, err, io.ErrNoProgress)
	_, err = g.Store().Get(t.Context(), order)
	require.ErrorIs(t, err, idem.ErrNotFound)
	_, err = idem.Do(t.Context(), g, order, 1, returns(1, nil), adapter)
	require.NoError(t, err)
	_, err = idem.Do(t.Context(), g, order, 2, mustNotRun[int](t), adapter)
	require.ErrorIs(t, err, idem.ErrMismatch)
	_, err = idem.Do(t.Context(), g, order, 2, mustNotRun[int](t), idem.WithForce())
	require.ErrorIs(t, err, idem.ErrMismatch, "a record of another kind is not replaced")

	require.NoError(t, g.Forget(t.Context(), order))
	for input, failure := range []error{nil, nil, io.ErrNoProgress} {
		res, err := idem.Do(t.Context(), g, order, input, returns(input, failure), idem.WithWait(time.Second))
		require.ErrorIs(t, err, failure)
		require.Equal(t, input, res.Value)
	}
	require.Equal(t, io.ErrNoProgress.Error(), stored(t, g.Store()).Error)
}

func TestStepsAreNotResumedWithOtherInput(t *testing.T) {
	t.Parallel()
	g := memoryGuard(t, idem.WithKeepFailure())
	steps := 0
	work := func(failure error) func(context.Context, *idem.Attempt) (int, error) {
		return func(ctx context.Context, a *idem.Attempt) (int, error) {
			n, err := idem.Step(ctx, a, "first", func(context.Context) (int, error) { steps++; return steps, nil })
			return n, errors.Join(err, failure)
		}
	}
	_, err := idem.Do(t.Context(), g, order, "a", work(io.ErrNoProgress))
	require.ErrorIs(t, err, io.ErrNoProgress)
	for _, opt := range []idem.CallOption{idem.WithForce(), idem.WithRerunOnChange(), idem.WithKeepFailure()} {
		_, err = idem.Do(t.Context(), g, order, "b", mustNotRun[int](t), opt)
		require.ErrorIs(t, err, idem.ErrMismatch)
	}
	require.ErrorIs(t, g.Forget(t.Context(), order), idem.ErrInterrupted)
	for want := 1; want <= 2; want++ { // resumes, then starts over
		res, err := idem.Do(t.Context(), g, order, "a", work(nil), idem.WithForce())
		require.NoError(t, err)
		require.Equal(t, want, res.Value)
	}
}

func TestRecoveryChangesNothingElseOfAPolicy(t *testing.T) {
	t.Parallel()
	recovery, policy := idem.WithRecovery(idem.Rerun()), idem.WithPolicy(idem.Payments)
	want := idem.Payments
	want.OnInterrupted = idem.Rerun()
	require.Equal(t, want, memoryGuard(t, policy, recovery).Policy())
}

func TestKeptFailureOfDoTxCommitsNothingElse(t *testing.T) {
	t.Parallel()
	g, err := idem.Open(filepath.Join(t.TempDir(), "idem.db"), idem.WithKeepFailure())
	require.NoError(t, err)
	defer g.Close() //nolint:errcheck // nothing is read afterwards
	res, err := idem.DoTx(t.Context(), g, order, nil, func(_ context.Context, tx *idem.Tx) (int, error) {
		require.NoError(t, tx.Bucket("orders").Put([]byte("1"), []byte("row")))
		return 0, io.ErrNoProgress
	})
	require.Same(t, io.ErrNoProgress, err)
	require.Equal(t, stored(t, g.Store()).Version, res.Record.Version)

	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	_, err = idem.DoTx(ctx, g, order, nil, func(_ context.Context, tx *idem.Tx) (int, error) {
		row, err := tx.Bucket("orders").Get([]byte("1"))
		require.NoError(t, err)
		require.Nil(t, row)
		cancel()
		return 0, io.ErrClosedPipe
	})
	require.ErrorIs(t, err, io.ErrClosedPipe, "the function's error is returned even if it cannot be kept")
}

func TestForgetRejectsWhatIsNoWork(t *testing.T) {
	t.Parallel()
	g := memoryGuard(t)
	_, err := g.Store().Create(t.Context(), idem.Record{Key: order, State: idem.Completed, Kind: "table", ExpiresAt: time.Now().Add(time.Hour)})
	require.NoError(t, err)
	require.ErrorIs(t, g.Forget(t.Context(), order), idem.ErrInvalidInput)
	require.ErrorIs(t, g.Forget(t.Context(), idem.Key{}), idem.ErrInvalidKey)
}

func TestForgetYieldsToAClaimAfterItsRead(t *testing.T) {
	t.Parallel()
	store := newHookStore()
	g := guardOn(t, store)
	_, err := idem.Do(t.Context(), g, order, nil, returns(1, nil))
	require.NoError(t, err)
	store.onDelete = func(ctx context.Context, key idem.Key, version uint64) error {
		_, err := idem.Do(ctx, g, key, nil, returns(2, idem.Unknown(io.ErrNoProgress)), idem.WithForce())
		require.ErrorIs(t, err, idem.ErrInterrupted)
		return store.MemoryStore.Delete(ctx, key, version)
	}
	require.ErrorIs(t, g.Forget(t.Context(), order), idem.ErrInterrupted)
}
