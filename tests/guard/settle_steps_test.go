package guard_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
)

// halfDone is an operation whose only step counts its runs.
type halfDone struct {
	*idem.Guard
	charges int
}

var halfDoneKey = idem.Key{Scope: "order", ID: "1"}

// newHalfDone leaves the operation interrupted after its step, with a retention of an hour.
func newHalfDone(t *testing.T) *halfDone {
	g, err := idem.New(idem.NewMemoryStore(idem.MemoryConfig{}))
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, g.Close()) })
	h := &halfDone{Guard: g}
	require.ErrorIs(t, h.call(t, idem.Unknown(errors.New("no answer")), idem.WithRetention(time.Hour)), idem.ErrInterrupted)
	return h
}

func (h *halfDone) call(t *testing.T, end error, opts ...idem.CallOption) error {
	_, err := idem.Do(t.Context(), h.Guard, halfDoneKey, nil, func(ctx context.Context, a *idem.Attempt) (int, error) {
		n, err := idem.Step(ctx, a, "charge", func(context.Context) (int, error) { h.charges++; return h.charges, nil })
		require.NoError(t, err)
		return n, end
	}, opts...)
	return err
}

func TestVerdictKeepsSteps(t *testing.T) {
	t.Parallel()
	for name, verdict := range map[string]idem.Verdict{
		"done": idem.Done(7), "not kept": idem.DoneNotKept(), "failed": idem.FailedWith(7, errors.New("abandoned")),
	} {
		resolved := func(t *testing.T) *halfDone {
			h := newHalfDone(t)
			_, err := h.Settle(t.Context(), halfDoneKey, verdict, "a mistake")
			require.NoError(t, err)
			return h
		}
		t.Run(name+", then corrected", func(t *testing.T) {
			h := resolved(t)
			rec, err := h.Settle(t.Context(), halfDoneKey, idem.NotDone(), "corrected")
			require.NoError(t, err)
			require.Empty(t, rec.Value)
			require.Empty(t, rec.Error)
			require.Zero(t, rec.ValueOmitted)
			require.NoError(t, h.call(t, nil))
			require.Equal(t, 1, h.charges)
		})
		t.Run(name+", then forgotten", func(t *testing.T) {
			h := resolved(t)
			require.NoError(t, h.Forget(t.Context(), halfDoneKey))
			require.NoError(t, h.call(t, nil))
			require.Equal(t, 2, h.charges)
		})
		t.Run(name+", then forced", func(t *testing.T) {
			h := resolved(t)
			require.NoError(t, h.call(t, nil, idem.WithForce()))
			require.Equal(t, 2, h.charges)
		})
	}
}

func TestNotDoneChangesTheExpiryOnlyOnRequest(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		opts  []idem.CallOption
		lasts time.Duration
	}{
		{nil, 59 * time.Minute},
		{[]idem.CallOption{idem.WithTraceID("unrelated")}, 59 * time.Minute},
		{[]idem.CallOption{idem.WithRetention(time.Minute)}, 59 * time.Minute},
		{[]idem.CallOption{idem.WithRetention(2 * time.Hour)}, 2 * time.Hour},
		{[]idem.CallOption{idem.WithPolicy(idem.Payments)}, idem.Payments.Retention},
	} {
		synctest.Test(t, func(t *testing.T) {
			h := newHalfDone(t)
			time.Sleep(time.Minute)
			rec, err := h.Settle(t.Context(), halfDoneKey, idem.NotDone(), "checked", c.opts...)
			require.NoError(t, err)
			require.Equal(t, c.lasts, time.Until(rec.OrdinaryExpiry()))
		})
	}
}
