package guard_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
)

func TestCallOptionsOverrideTheGuards(t *testing.T) {
	t.Parallel()
	type traceKey struct{}
	brief := idem.Policy{Retention: time.Hour, Lease: time.Minute}
	ctx := context.WithValue(t.Context(), traceKey{}, "from-context")
	g := memoryGuard(t, idem.WithPolicy(idem.Payments), idem.WithKind("pay"),
		idem.WithTraceFrom(func(ctx context.Context) string { id, _ := ctx.Value(traceKey{}).(string); return id }))
	tests := []struct {
		name      string
		ctx       context.Context
		opts      []idem.CallOption
		kind      string
		trace     string
		retention time.Duration
	}{
		{"the guard's", t.Context(), nil, "pay", "", idem.Payments.Retention},
		{"trace from the context", ctx, nil, "pay", "from-context", idem.Payments.Retention},
		{"trace of the call", ctx, []idem.CallOption{idem.WithTraceID("own")}, "pay", "own", idem.Payments.Retention},
		{"kind", ctx, []idem.CallOption{idem.WithKind("refund")}, "refund", "from-context", idem.Payments.Retention},
		{"policy", ctx, []idem.CallOption{idem.WithPolicy(brief)}, "pay", "from-context", brief.Retention},
		{"last one wins", ctx, []idem.CallOption{idem.WithPolicy(idem.Payments), idem.WithPolicy(brief)}, "pay", "from-context", brief.Retention},
		{"retention of a policy without retry window", ctx, []idem.CallOption{
			idem.WithPolicy(idem.Policy{Retention: 1, Lease: time.Minute}), idem.WithRetention(time.Hour),
		}, "pay", "from-context", time.Hour},
		{"long trace is cut at a rune", t.Context(), []idem.CallOption{idem.WithTraceID("x" + strings.Repeat("é", 100))}, "pay", "x" + strings.Repeat("é", 63), idem.Payments.Retention},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			res, err := idem.Do(tt.ctx, g, idem.Key{Scope: "s", ID: tt.name}, nil, returns(1, nil), tt.opts...)
			require.NoError(t, err)
			require.Equal(t, tt.kind, res.Record.Kind)
			require.Equal(t, tt.trace, res.Record.TraceID)
			require.Equal(t, tt.retention, res.Record.ExpiresAt.Sub(res.Record.UpdatedAt), "counted from the end of the run")
		})
	}
}

func TestBadOptionsAreRefused(t *testing.T) {
	t.Parallel()
	tests := []struct {
		name string
		opt  idem.CallOption
		want string
	}{
		{"no retention", idem.WithRetention(0), "Retention"},
		{"zero policy", idem.WithPolicy(idem.Policy{}), "Retention"},
		{"negative wait", idem.WithWait(-1), "wait"},
		{"no kind", idem.WithKind(""), "kind"},
		{"long kind", idem.WithKind(strings.Repeat("k", 33)), "kind"},
		{"no classifier", idem.WithClassifier(nil), "classifier"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			store := newHookStore()
			_, err := idem.New(store, tt.opt)
			require.ErrorContains(t, err, tt.want)
			_, err = idem.Do(t.Context(), guardOn(t, store), order, nil, mustNotRun[int](t), tt.opt)
			require.ErrorContains(t, err, tt.want)
			require.Zero(t, store.writes.Load())
		})
	}
}

// TestShortRetention: only a retry window that the caller chose limits the retention.
func TestShortRetention(t *testing.T) {
	t.Parallel()
	store, hour := newHookStore(), idem.WithRetention(time.Hour)
	require.Equal(t, time.Hour, guardOn(t, store, hour).Policy().Retention)
	res, err := idem.Do(t.Context(), guardOn(t, store), order, nil, func(context.Context, *idem.Attempt) (int, error) { return 1, nil }, hour)
	require.NoError(t, err)
	require.Equal(t, time.Hour, res.Record.ExpiresAt.Sub(res.Record.UpdatedAt))

	_, err = idem.New(store, idem.WithPolicy(idem.API), hour)
	require.ErrorContains(t, err, "RetryWindow")
	_, err = idem.Do(t.Context(), guardOn(t, store, idem.WithPolicy(idem.Payments)), order, nil, mustNotRun[int](t), hour)
	require.ErrorContains(t, err, "RetryWindow")
}
