package guard_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/convention/note"
)

// endsAfterAStep is a guarded function that returns the result of its one step beside end.
func endsAfterAStep(end error) func(context.Context, *idem.Attempt) (int, error) {
	return func(ctx context.Context, a *idem.Attempt) (int, error) {
		n, err := step(ctx, a, "charge")
		return n, errors.Join(err, end)
	}
}

// Only an imported record matches every input.
func TestRecordsThatResembleImportsCompareTheirInput(t *testing.T) {
	t.Parallel()
	for name, edit := range map[string]func(*idem.Record){
		"an application's kind": func(r *idem.Record) { r.Kind, r.Owner = kind.Imported, "owner" },
		"no owner":              func(*idem.Record) {},
	} {
		g := memoryGuard(t)
		planted(t, g.Store(), edit)
		_, err := idem.Do(t.Context(), g, listedKey, "other input", mustNotRun[int](t))
		require.ErrorIs(t, err, idem.ErrMismatch, name)
	}
}

func TestInterruptedImportIsNoFailure(t *testing.T) {
	t.Parallel()
	g := memoryGuard(t)
	planted(t, g.Store(), func(r *idem.Record) {
		asImported(r)
		r.State, r.Note = idem.Interrupted, note.Imported(504)
	})
	_, err := idem.Do(t.Context(), g, listedKey, nil, mustNotRun[int](t))
	require.ErrorIs(t, err, idem.ErrInterrupted)
}

// The work after the last finished step may have been done.
func TestInterruptedAttemptWithStepsFailsClosed(t *testing.T) {
	t.Parallel()
	g := memoryGuard(t)
	_, err := idem.Do(t.Context(), g, order, nil, endsAfterAStep(idem.Unknown(errDeclined)))
	require.ErrorIs(t, err, idem.ErrInterrupted)
	_, err = idem.Do(t.Context(), g, order, nil, mustNotRun[int](t))
	require.ErrorIs(t, err, idem.ErrInterrupted)
}

// Taken for a lock or a chunk, the record would expire or be deleted without a warning, and its
// work could run again.
func TestApplicationKindsStandForWork(t *testing.T) {
	t.Parallel()
	unknown, reconcile := idem.Unknown(errDeclined), verdict(idem.NotDone(), nil)
	for name, c := range map[string]struct {
		kind       string
		input      any
		policy     idem.CallOption
		fn         func(context.Context, *idem.Attempt) (int, error)
		unresolved bool
	}{
		"lock with an input":      {"lock", "input", reconcile, returns(0, unknown), true},
		"lock with a step":        {"lock", nil, reconcile, endsAfterAStep(unknown), true},
		"lock that fails closed":  {"lock", nil, idem.WithPolicy(idem.API), returns(0, unknown), true},
		"lock with a result":      {"lock", nil, reconcile, returns(1, nil), false},
		"chunk with a result":     {"upload.chunk", nil, reconcile, returns(1, nil), false},
		"http without a method":   {"http", map[string]int{"path": 1, "query": 2}, reconcile, returns(0, unknown), true},
		"inbox outside its scope": {"inbox", nil, reconcile, returns(0, unknown), true},
	} {
		g := memoryGuard(t)
		_, _ = idem.Do(t.Context(), g, order, c.input, c.fn, c.policy, idem.WithKind(c.kind)) // only the record counts
		rec := stored(t, g.Store())
		require.Equal(t, "func", rec.BuiltinKind(), name)
		require.Equal(t, c.unresolved, rec.Unresolved(), name)
	}
}

// The first release stored no recovery, so the owner and the state must distinguish its records.
func TestKindsOfRecordsWithoutARecovery(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		kind    string
		state   idem.State
		builtin string
		next    idem.Action
	}{
		{"token", idem.Completed, "token", idem.ActionReplay},
		{"token", idem.Interrupted, "func", idem.ActionReject},
		{"lock", idem.Interrupted, "lock", idem.ActionReconcile},
	} {
		now := time.Now()
		rec := idem.Record{Key: order, Kind: c.kind, State: c.state, Owner: "owner", ExpiresAt: now.Add(time.Hour)}
		require.Equal(t, c.builtin, rec.BuiltinKind(), c)
		require.Equal(t, c.next, rec.Predict(now, false, 0), c)
		require.Equal(t, idem.ActionRun, rec.Predict(rec.ExpiresAt, false, 0), c)
	}
}

func TestChangingAReturnedRecordChangesNoReplay(t *testing.T) {
	t.Parallel()
	g := memoryGuard(t, idem.WithError("declined", errDeclined))
	_, err := idem.Do(t.Context(), g, order, nil, endsAfterAStep(errDeclined))
	require.ErrorIs(t, err, errDeclined)
	steps := stored(t, g.Store()).Steps
	steps[0].Name, steps[0].Value[0] = "refund", '9'
	_, err = idem.Do(t.Context(), g, order, nil, endsAfterAStep(idem.Permanent(errDeclined)))
	require.ErrorIs(t, err, idem.ErrFailed)

	stored(t, g.Store()).ErrorNames[0] = "other"
	res, err := idem.Do(t.Context(), g, order, nil, mustNotRun[int](t))
	require.ErrorIs(t, err, errDeclined)
	require.Equal(t, 1, res.Value)
}

// A store cannot keep such times in order, so the record could vanish immediately.
func TestRecordWithATimeOutOfRangeIsRefused(t *testing.T) {
	t.Parallel()
	store, later := idem.NewMemoryStore(idem.MemoryConfig{}), time.Now().Add(time.Hour)
	for _, at := range []time.Time{time.Unix(-1, 0), time.Unix(0, 0), time.Date(10000, 1, 1, 0, 0, 0, 0, time.UTC)} {
		_, err := store.Create(t.Context(), idem.Record{Key: order, State: idem.Completed, ExpiresAt: at})
		require.ErrorIs(t, err, idem.ErrInvalidRecord, at)
		_, err = store.Create(t.Context(), idem.Record{Key: order, State: idem.Processing, ExpiresAt: later, LeaseUntil: at})
		require.ErrorIs(t, err, idem.ErrInvalidRecord, at)
	}
}
