package guard_test

import (
	"context"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/private"
)

func TestToolRemembersItsKeys(t *testing.T) {
	type options = []idem.CallOption
	onChange, batch := idem.WithRerunOnChange(), private.With(private.Rules{Remember: true})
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
		commits   bool
		remembers bool
	}{
		{name: "shared", open: idem.OpenShared, remembers: true},
		{name: "shared with a recovery", open: idem.OpenShared, call: options{idem.WithRecovery(idem.Rerun())}, remembers: true},
		{name: "shared with the guard's kind", open: idem.OpenShared, guard: []idem.Option{idem.WithKind("own")}, remembers: true},
		{name: "rerun of the call", open: idem.Open, call: options{onChange}, remembers: true},
		{name: "rerun of the guard", open: idem.Open, guard: []idem.Option{onChange}, remembers: true},
		{name: "batch", open: idem.Open, call: options{batch, idem.WithKind("own")}, remembers: true},
		{name: "service", open: idem.Open},
		{name: "guard's policy", open: idem.OpenShared, guard: []idem.Option{idem.WithPolicy(idem.API)}, call: options{onChange}},
		{name: "guard's retention", open: idem.OpenShared, guard: []idem.Option{idem.WithRetention(day)}, call: options{batch}},
		{name: "call's policy", open: idem.OpenShared, call: options{idem.WithPolicy(idem.API)}},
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
					_, err = idem.Do(t.Context(), g, idem.Key{Scope: "charge", ID: "1"}, 120,
						func(context.Context, *idem.Attempt) (bool, error) { ran = true; return true, nil }, opts...)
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
