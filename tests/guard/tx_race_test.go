package guard_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
)

// TestCommitOverAChangedRecord lets the interrupted record that DoTx has taken over expire while the function runs.
func TestCommitOverAChangedRecord(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		tracer := &testTracer{}
		g := openTxGuard(t, idem.WithTracer(tracer), idem.WithRetention(time.Minute))
		interrupt(t, g)
		tracer.take(t)
		rec := stored(t, g.Store())
		rec.ExpiresAt = time.Now().Add(time.Minute)
		_, err := g.Store().Swap(t.Context(), rec.Version, rec)
		require.NoError(t, err)

		runs := 0
		res, err := idem.DoTx(t.Context(), g, order, nil, func(context.Context, *idem.Tx) (int, error) {
			if runs++; runs == 1 {
				time.Sleep(time.Hour)
			}
			return runs, nil
		}, rerun())
		require.NoError(t, err)
		require.Equal(t, 2, res.Value, "the first transaction does not commit")
		require.Equal(t, []idem.EventKind{idem.EventReleased, idem.EventExecuted}, tracer.take(t))
	})
}
