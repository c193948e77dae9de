package guard_test

import (
	"context"
	"errors"
	"math"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/core/rules"
)

// markerTable stands for the database of package idemsql, with the marker of one key. Guards on
// separate stores share it, as hosts do.
type markerTable struct {
	marker  *idem.Record
	runs    int // of the function, including those that were rolled back
	commits int

	// commitsEarly makes the function commit before it returns, as DDL does in MySQL.
	commitsEarly bool
}

func (m *markerTable) Decide(ctx context.Context, a *rules.Marked[idem.Record]) error {
	if m.marker != nil {
		return a.Adopt(*m.marker)
	}
	m.runs++
	end, err := a.Run(ctx)
	switch {
	case m.commitsEarly && err != nil:
		return errors.Join(rules.ErrPartial, err)
	case err != nil:
		return err
	case m.commitsEarly:
		end = a.Pending
	}
	m.marker = &end
	m.commits++
	return nil
}

func TestMarkerReplaysOnEveryHost(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		end   error
		state idem.State
		want  []error
	}{
		"result":  {nil, idem.Completed, []error{nil}},
		"failure": {idem.Permanent(errDeclined), idem.Failed, []error{idem.ErrFailed, errDeclined}},
	} {
		t.Run(name, func(t *testing.T) {
			var table markerTable
			named := idem.WithError("declined", errDeclined)
			first, second := memoryGuard(t, named), memoryGuard(t, named)
			for i, g := range []*idem.Guard{first, first, second, second} {
				res, err := idem.Internal.DoMarked(t.Context(), g, order, "input", &table, returns(7+i, c.end))
				for _, want := range c.want {
					require.ErrorIs(t, err, want, i)
				}
				require.Equal(t, 7, res.Value, i)
				require.Equal(t, i > 0, res.Replayed, i)
				require.Equal(t, c.state, stored(t, g.Store()).State, i)
			}
			require.Equal(t, 1, table.runs)
		})
	}
}

func TestMarkerRejectsAnotherInput(t *testing.T) {
	t.Parallel()
	var table markerTable
	_, err := idem.Internal.DoMarked(t.Context(), memoryGuard(t), order, map[string]int{"amount": 5}, &table, returns(7, nil))
	require.NoError(t, err)

	g := memoryGuard(t)
	res, err := idem.Internal.DoMarked(t.Context(), g, order, map[string]int{"amount": 6}, &table, mustNotRun[int](t))
	var mismatch *idem.MismatchError
	require.ErrorAs(t, err, &mismatch)
	require.Equal(t, []string{"amount"}, mismatch.Parts)
	require.Zero(t, res.Value)
	require.Equal(t, idem.Completed, res.Record.State)

	res, err = idem.Internal.DoMarked(t.Context(), g, order, map[string]int{"amount": 5}, &table, mustNotRun[int](t))
	require.NoError(t, err, "the rejected call has left the key free")
	require.Equal(t, 7, res.Value)
}

func TestMarkedCallThatDoesNotCommit(t *testing.T) {
	t.Parallel()
	panics := func(context.Context, *idem.Attempt) (float64, error) { panic("boom") }
	for name, c := range map[string]struct {
		fn           func(context.Context, *idem.Attempt) (float64, error)
		commitsEarly bool
		retry        error
		commits      int
	}{
		"plain error":       {fn: returns(0.0, errDeclined), commits: 1},
		"panic":             {fn: panics, commits: 1},
		"unstorable result": {fn: returns(math.NaN(), nil), commits: 1},
		"unknown outcome":   {fn: returns(0.0, idem.Unknown(errDeclined)), retry: idem.ErrInterrupted},
		"unknown outcome and unstorable result": {
			fn: returns(math.NaN(), idem.Unknown(errDeclined)), retry: idem.ErrInterrupted,
		},
		"partial commit": {fn: returns(0.0, errDeclined), commitsEarly: true, retry: idem.ErrInterrupted},
	} {
		t.Run(name, func(t *testing.T) {
			g, table := memoryGuard(t), markerTable{commitsEarly: c.commitsEarly}
			first := func() {
				_, err := idem.Internal.DoMarked(t.Context(), g, order, nil, &table, c.fn)
				require.Error(t, err)
			}
			if name == "panic" {
				require.PanicsWithValue(t, "boom", first)
			} else {
				first()
			}
			res, err := idem.Internal.DoMarked(t.Context(), g, order, nil, &table, returns(7.0, nil))
			require.ErrorIs(t, err, c.retry)
			require.False(t, res.Replayed)
			require.Equal(t, c.commits, table.commits)
			require.Equal(t, 1+c.commits, table.runs)
		})
	}
}

func TestMarkerWithoutAResultReplaysNoValue(t *testing.T) {
	t.Parallel()
	table := markerTable{commitsEarly: true}
	_, err := idem.Internal.DoMarked(t.Context(), memoryGuard(t), order, nil, &table, returns([]byte("receipt"), nil))
	require.NoError(t, err)
	_, err = idem.Internal.DoMarked(t.Context(), memoryGuard(t), order, nil, &table, mustNotRun[[]byte](t))
	require.ErrorIs(t, err, idem.ErrValueNotKept)
}

func TestMarkerDecidesWhenTheRecordCannotBeWritten(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var table markerTable
		store := newHookStore()
		store.onSwap = func(context.Context, uint64, idem.Record) (idem.Record, error) { return idem.Record{}, idem.ErrFull }
		g := guardOn(t, store)
		res, err := idem.Internal.DoMarked(t.Context(), g, order, nil, &table, returns(7, nil))
		require.NoError(t, err, "the work has committed")
		require.Equal(t, 7, res.Value)

		store.onSwap = nil
		time.Sleep(g.Policy().Lease)
		res, err = idem.Internal.DoMarked(t.Context(), g, order, nil, &table, mustNotRun[int](t))
		require.NoError(t, err)
		require.Equal(t, 7, res.Value)
	})
}

func TestReplayOfAMarkerStartsNoRetention(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var table markerTable
		first, err := idem.Internal.DoMarked(t.Context(), memoryGuard(t), order, nil, &table, returns(7, nil))
		require.NoError(t, err)
		time.Sleep(time.Hour)
		again, err := idem.Internal.DoMarked(t.Context(), memoryGuard(t), order, nil, &table, mustNotRun[int](t))
		require.NoError(t, err)
		require.Equal(t, first.Record.ExpiresAt, again.Record.ExpiresAt)
	})
}

// The marker would expire while the caller relies on a renewed retention.
func TestMarkedCallRefusesASlidingRetention(t *testing.T) {
	t.Parallel()
	var table markerTable
	_, err := idem.Internal.DoMarked(t.Context(), memoryGuard(t), order, nil, &table, mustNotRun[int](t), idem.WithSlidingRetention())
	require.ErrorIs(t, err, idem.ErrInvalidInput)
}
