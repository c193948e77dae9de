package guard_test

import (
	"context"
	"path/filepath"
	"slices"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/batch"
)

func TestToolRemembersItsKeys(t *testing.T) {
	type options = []idem.CallOption
	onChange := idem.WithRerunOnChange()
	own, slow := idem.Policy{Retention: day, Lease: time.Minute}, idem.API
	slow.Lease = 15 * time.Minute
	commit := func(g *idem.Guard) idem.CallOption {
		return idem.WithCommit(func(ctx context.Context, end idem.Record) (idem.Record, error) {
			return g.Store().Swap(ctx, end.Version, end)
		})
	}
	for _, tc := range []struct {
		name      string
		open      func(string, ...idem.Option) (*idem.Guard, error)
		guard     []idem.Option
		call      options
		batch     bool
		commits   bool
		remembers bool
	}{
		{name: "shared", open: idem.OpenShared, remembers: true},
		{name: "shared with a recovery", open: idem.OpenShared, call: options{idem.WithRecovery(idem.Rerun())}, remembers: true},
		{name: "shared with the guard's kind", open: idem.OpenShared, guard: []idem.Option{idem.WithKind("own")}, remembers: true},
		{name: "rerun of the call", open: idem.Open, call: options{onChange}, remembers: true},
		{name: "rerun of the guard", open: idem.Open, guard: []idem.Option{onChange}, remembers: true},
		{name: "batch", open: idem.Open, batch: true, call: options{idem.WithKind("own")}, remembers: true},
		{name: "service", open: idem.Open},
		{name: "guard's policy", open: idem.OpenShared, guard: []idem.Option{idem.WithPolicy(own)}, call: options{onChange}},
		{name: "guard's retention", open: idem.OpenShared, guard: []idem.Option{idem.WithRetention(day)}, batch: true},
		{name: "call's policy", open: idem.OpenShared, call: options{idem.WithPolicy(own)}},
		{name: "guard's preset", open: idem.OpenShared, guard: []idem.Option{idem.WithPolicy(idem.Orders)}, remembers: true},
		{name: "call's preset", open: idem.OpenShared, call: options{idem.WithPolicy(idem.Payments)}, remembers: true},
		{name: "longer lease", open: idem.OpenShared, guard: []idem.Option{idem.WithPolicy(slow)}, remembers: true},
		{name: "batch with a preset", open: idem.Open, batch: true, call: options{idem.WithPolicy(idem.Payments)}, remembers: true},
		{name: "rerun with a preset", open: idem.Open, call: options{onChange, idem.WithPolicy(idem.API)}, remembers: true},
		{name: "preset and its retention", open: idem.OpenShared, call: options{idem.WithPolicy(idem.API), idem.WithRetention(day)}},
		{name: "service with a preset", open: idem.Open, call: options{idem.WithPolicy(idem.API)}},
		{name: "call's retention", open: idem.OpenShared, call: options{idem.WithRetention(day)}},
		{name: "adapter", open: idem.OpenShared, guard: []idem.Option{onChange}, call: options{idem.WithKind("own")}},
		{name: "transaction", open: idem.OpenShared, call: options{onChange}, commits: true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "tool.db")
			synctest.Test(t, func(t *testing.T) {
				runsAfter := func(pause time.Duration) bool {
					time.Sleep(pause)
					g, err := tc.open(path, tc.guard...)
					require.NoError(t, err)
					defer func() { require.NoError(t, g.Close()) }()
					opts := tc.call
					if tc.commits {
						opts = append(options{commit(g)}, opts...)
					}
					ran := false
					charge := func(context.Context, int) (bool, error) { ran = true; return true, nil }
					if tc.batch {
						_, err = batch.Run(t.Context(), g, "charge", slices.Values([]int{120}), strconv.Itoa, charge, batch.With(opts...))
					} else {
						_, err = idem.Func(g, "charge", strconv.Itoa, charge, opts...)(t.Context(), 120)
					}
					require.NoError(t, err)
					require.Equal(t, day, g.Policy().Retention, "adapters copy the guard's policy")
					return ran
				}
				require.True(t, runsAfter(0))
				for _, pause := range []time.Duration{2 * day, 399 * day, 399 * day} {
					require.Equal(t, !tc.remembers, runsAfter(pause), "after %s", pause)
				}
				require.True(t, runsAfter(501*day))
			})
		})
	}
}

func TestPresetNeverShortensARetention(t *testing.T) {
	t.Parallel()
	type options = []idem.CallOption
	payments, orders := idem.WithPolicy(idem.Payments), idem.WithPolicy(idem.Orders)
	changed := idem.Payments
	changed.Retention = 60 * time.Hour
	copied := memoryGuard(t, idem.WithRetention(day)).Policy()
	onChange := idem.WithRerunOnChange()
	for name, tt := range map[string]struct {
		guard idem.Option
		call  options
		want  time.Duration
	}{
		"guard's longer retention":  {idem.WithRetention(90 * day), options{payments}, 90 * day},
		"guard's shorter retention": {idem.WithRetention(time.Hour), options{payments}, 3 * day},
		"a tool's chosen retention": {idem.WithRetention(time.Hour), options{payments, onChange}, 3 * day},
		"guard's longer preset":     {payments, options{orders}, 3 * day},
		"guard's shorter preset":    {orders, options{payments}, 3 * day},
		"the last of two presets":   {orders, options{payments, orders}, day},
		"changed preset":            {idem.WithRetention(90 * day), options{idem.WithPolicy(changed), onChange}, 60 * time.Hour},
		"call's retention":          {idem.WithRetention(90 * day), options{orders, idem.WithRetention(day)}, day},
		"another guard's choice":    {payments, options{idem.WithPolicy(copied), onChange}, day},
		"period and retention":      {idem.WithRetention(90 * day), options{payments, daily}, 90 * day},
		"period":                    {orders, options{payments, daily}, 3 * day},
	} {
		res, err := idem.Do(t.Context(), memoryGuard(t, tt.guard), idem.Key{Scope: "s", ID: "k"}, nil, returns(1, nil), tt.call...)
		require.NoError(t, err, name)
		assert.Equal(t, tt.want, res.Record.ExpiresAt.Sub(res.Record.UpdatedAt), name)
	}

	g, key := memoryGuard(t, idem.WithRetention(90*day)), idem.Key{Scope: "s", ID: "k"}
	_, err := idem.Do(t.Context(), g, key, nil, mustNotRun[int](t), idem.WithPolicy(idem.Policy{Lease: time.Minute}))
	require.ErrorAs(t, err, new(*idem.PolicyError), "a policy without a retention is no preset")

	_, err = idem.Do(t.Context(), g, key, nil, returns(0, idem.Unknown(context.Canceled)), idem.WithRetention(time.Hour))
	require.ErrorIs(t, err, idem.ErrInterrupted)
	rec, err := g.Settle(t.Context(), key, idem.Done(1), "checked", payments)
	require.NoError(t, err)
	require.Equal(t, 90*day, rec.ExpiresAt.Sub(rec.UpdatedAt))
}
