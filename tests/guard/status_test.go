package guard_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
)

func endWith(t *testing.T, g *idem.Guard, key idem.Key, result error, opts ...idem.CallOption) error {
	_, err := idem.Do(t.Context(), g, key, nil, func(context.Context, *idem.Attempt) (int, error) { return 1, result }, opts...)
	return err
}

func TestStatusAndCounts(t *testing.T) {
	t.Parallel()
	g, failure := memoryGuard(t), errors.New("429")
	for id, c := range map[string]struct {
		result          error
		opts            []idem.CallOption
		status, outcome idem.Status
	}{
		"done":     {nil, nil, idem.StatusCompleted, idem.StatusCompleted},
		"declined": {idem.Permanent(failure), nil, idem.StatusFailed, idem.StatusFailed},
		"kept":     {failure, []idem.CallOption{idem.WithKeepFailure()}, idem.StatusRetryable, idem.StatusFailed},
		"unknown":  {idem.Unknown(failure), nil, idem.StatusInterrupted, idem.StatusInterrupted},
		"rerun":    {idem.Unknown(failure), []idem.CallOption{rerun()}, idem.StatusRetryable, idem.StatusInterrupted},
	} {
		key := idem.Key{Scope: "upload", ID: id}
		require.Equal(t, c.result == nil, endWith(t, g, key, c.result, c.opts...) == nil, id)
		status, rec, err := g.Status(t.Context(), key)
		require.NoError(t, err)
		require.Equal(t, c.status, status, id)
		require.Equal(t, c.outcome, status.Outcome(&rec), id)
		action, _, err := g.Predict(t.Context(), key, nil, c.opts...)
		require.NoError(t, err)
		require.Equal(t, status == idem.StatusInterrupted, action.Interrupted(), id)
	}
	require.NoError(t, endWith(t, g, idem.Key{Scope: "uploads", ID: "done"}, nil))

	key := idem.Key{Scope: "upload", ID: "running"}
	_, _, err := g.Status(t.Context(), key)
	require.ErrorIs(t, err, idem.ErrNotFound)
	_, err = idem.Do(t.Context(), g, key, nil, func(ctx context.Context, _ *idem.Attempt) (int, error) {
		counts, err := g.Counts(ctx, "upload")
		require.Equal(t, idem.Counts{Done: 1, Failed: 2, Interrupted: 2, Running: 1, Retryable: 2}, counts)
		busy := endWith(t, g, key, nil)
		require.ErrorIs(t, busy, idem.ErrInProgress)
		require.NotErrorIs(t, busy, idem.ErrNotDue)
		return 0, err
	})
	require.NoError(t, err)
	_, err = g.Counts(t.Context(), "upload/")
	require.ErrorIs(t, err, idem.ErrInvalidKey)
}

func TestKeyThatIsNotDueHasItsOwnError(t *testing.T) {
	t.Parallel()
	g, key, failure := memoryGuard(t), idem.Key{Scope: "upload", ID: "a"}, errors.New("429")
	require.ErrorIs(t, endWith(t, g, key, failure, idem.WithBackoff(time.Hour)), failure)
	err := endWith(t, g, key, nil, idem.WithBackoff(time.Hour))
	require.ErrorIs(t, err, idem.ErrNotDue)
	require.ErrorIs(t, err, idem.ErrInProgress)
}
