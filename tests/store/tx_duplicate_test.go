package store_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
)

// TestDuplicateThatReadBeforeTheCommit stops a call of DoTx that has found its key free to claim, until another one has committed.
func TestDuplicateThatReadBeforeTheCommit(t *testing.T) {
	t.Parallel()
	tests := map[string]struct {
		interrupted bool
		opts        []idem.CallOption
	}{
		"new key":         {},
		"rerun on change": {opts: []idem.CallOption{idem.WithRerunOnChange()}},
		"takeover":        {interrupted: true, opts: []idem.CallOption{idem.WithRecovery(idem.Rerun())}},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s, gates := openGated(t)
			g, err := idem.New(s)
			require.NoError(t, err)
			if test.interrupted {
				_, err := idem.DoTx(t.Context(), g, faultKey("new"), nil, func(context.Context, *idem.Tx) (int32, error) {
					return 0, idem.Unknown(errors.New("no answer"))
				})
				require.ErrorIs(t, err, idem.ErrInterrupted)
			}
			var runs atomic.Int32
			call := func() idem.Result[int32] {
				res, err := idem.DoTx(t.Context(), g, faultKey("new"), nil, func(context.Context, *idem.Tx) (int32, error) {
					return runs.Add(1), nil
				}, test.opts...)
				assert.NoError(t, err)
				return res
			}

			gates.afterRead.armed.Store(true)
			duplicate := make(chan idem.Result[int32], 1)
			go func() { duplicate <- call() }()
			<-gates.afterRead.reached
			require.False(t, call().Replayed)
			gates.afterRead.open()

			res := <-duplicate
			require.True(t, res.Replayed)
			require.EqualValues(t, 1, res.Value, "only one transaction commits")
			require.EqualValues(t, 1, runs.Load(), "the duplicate does not run its function")
			require.NoError(t, g.Close())
		})
	}
}
