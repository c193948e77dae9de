package guard_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/core/rules"
)

func TestPolicyCancelsNoOptionOfItsList(t *testing.T) {
	t.Parallel()
	type options = []idem.CallOption
	const month = 720 * time.Hour
	long, rerun, payments := idem.WithRetention(month), idem.WithRecovery(idem.Rerun()), idem.WithPolicy(idem.Payments)
	calls := map[string]func(*testing.T, *idem.Guard, options) (idem.Record, error){
		"Do": func(t *testing.T, g *idem.Guard, opts options) (idem.Record, error) {
			res, err := idem.Do(t.Context(), g, order, nil, returns(1, nil), opts...)
			return res.Record, err
		},
		"DoTx": func(t *testing.T, g *idem.Guard, opts options) (idem.Record, error) {
			res, err := idem.DoTx(t.Context(), g, order, nil, func(context.Context, *idem.Tx) (int, error) { return 1, nil }, opts...)
			return res.Record, err
		},
		"Settle": func(t *testing.T, g *idem.Guard, opts options) (idem.Record, error) {
			interrupt(t, g)
			return g.Settle(t.Context(), order, idem.Done(1), "checked", opts...)
		},
	}
	for name, tt := range map[string]struct {
		opts     options
		kept     time.Duration
		canceled string
	}{
		"policy first":             {opts: options{payments, long, rerun}, kept: month},
		"only the guard's changes": {opts: options{payments}, kept: idem.Payments.Retention},
		"after a retention":        {opts: options{long, idem.WithWait(0), payments}, canceled: "Retention"},
		"after a recovery":         {opts: options{rerun, payments, long}, canceled: "OnInterrupted"},
		"second policy":            {opts: options{payments, long, payments}, canceled: "Retention"},
	} {
		for method, call := range calls {
			t.Run(name+"/"+method, func(t *testing.T) {
				t.Parallel()
				g := openTxGuard(t, idem.WithRetention(time.Hour), idem.WithRecovery(idem.FailClosed()))
				rec, err := call(t, g, tt.opts)
				if tt.canceled == "" {
					require.NoError(t, err)
					require.Equal(t, tt.kept, rec.ExpiresAt.Sub(rec.UpdatedAt))
					return
				}
				var broken *idem.PolicyError
				require.ErrorAs(t, err, &broken)
				require.Equal(t, tt.canceled, broken.Field)
				require.ErrorIs(t, err, rules.ErrMisuse, "a consumer keeps its message")
				require.Zero(t, g.Counters().Executed)
			})
		}
	}
}

func TestOptionsCostAReplayOneAllocation(t *testing.T) {
	g, work := openTxGuard(t), returns(1, nil)
	var failed error
	allocations := func(opts ...idem.CallOption) float64 {
		return testing.AllocsPerRun(100, func() {
			if _, err := idem.Do(t.Context(), g, order, nil, work, opts...); err != nil {
				failed = err
			}
		})
	}
	plain := allocations()
	require.LessOrEqual(t, allocations(idem.WithPolicy(idem.Payments), idem.WithRetention(720*time.Hour), idem.WithRecovery(idem.Rerun())), plain+1)
	require.NoError(t, failed)
}
