package batch_test

import (
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/batch"
	"github.com/idembolt/idem/internal/convention/period"
)

// nightly records the keys that its batches run. Its clock begins at midnight on 2000-01-01 in UTC.
type nightly struct {
	guard *idem.Guard
	ran   []string
}

func inNights(t *testing.T, test func(*testing.T, *nightly)) {
	t.Helper()
	t.Setenv(period.Variable, "")
	t.Setenv("TZ", "UTC")
	synctest.Test(t, func(t *testing.T) {
		g, err := idem.New(idem.NewMemoryStore(idem.MemoryConfig{}))
		require.NoError(t, err)
		defer func() { require.NoError(t, g.Close()) }()
		test(t, &nightly{guard: g})
	})
}

func (n *nightly) run(ctx context.Context, scope, items string, work func(context.Context) error, opts ...idem.CallOption) error {
	_, err := batch.Run(ctx, n.guard, scope, slices.Values(strings.Fields(items)), strings.Clone,
		func(ctx context.Context, _ string) (struct{}, error) {
			a, _ := idem.AttemptFrom(ctx)
			n.ran = append(n.ran, a.Key().String())
			return struct{}{}, work(ctx)
		}, batch.With(idem.WithOncePer("day", nil)), batch.With(opts...))
	return err
}

func lasting(d time.Duration) func(context.Context) error {
	return func(context.Context) error { time.Sleep(d); return nil }
}

func TestPeriodIsAScope(t *testing.T) {
	inNights(t, func(t *testing.T, n *nightly) {
		require.NoError(t, n.run(t.Context(), "dump", "a", lasting(0), idem.WithOncePer("day", time.FixedZone("", 3600))))
		require.NoError(t, n.run(t.Context(), "dump", "a b", lasting(0)))
		time.Sleep(24 * time.Hour)
		require.NoError(t, n.run(t.Context(), "dump", "a", lasting(0)))
		require.Equal(t, []string{"dump@2000-01-01@_01:00/a", "dump@2000-01-01@_01:00/b", "dump@2000-01-02@UTC/a"}, n.ran)
		require.ErrorIs(t, n.run(t.Context(), strings.Repeat("s", idem.MaxScopeBytes), "a", lasting(0)), idem.ErrInvalidKey)

		time.Sleep(49 * time.Hour)
		_, err := n.guard.Store().Get(t.Context(), idem.Key{Scope: "dump@2000-01-02@UTC", ID: "a"})
		require.ErrorIs(t, err, idem.ErrNotFound, "an item expires a day after its period")
	})
}

func TestBatchOutlastsItsPeriod(t *testing.T) {
	inNights(t, func(t *testing.T, n *nightly) {
		step := func(ctx context.Context) error {
			time.Sleep(30 * time.Hour)
			return n.run(ctx, "step", "x", lasting(0))
		}
		require.NoError(t, n.run(t.Context(), "dump", "a b a", step))
		require.Equal(t, []string{"dump@2000-01-01@UTC/a", "step@2000-01-01@UTC/x", "dump@2000-01-01@UTC/b"}, n.ran)
	})
}

func TestBatchWaitsForAnotherPeriod(t *testing.T) {
	inNights(t, func(t *testing.T, n *nightly) {
		first, began := make(chan error), time.Now()
		go func() { first <- n.run(t.Context(), "dump", "a", lasting(26*time.Hour)) }()
		time.Sleep(26*time.Hour - time.Minute)
		require.ErrorIs(t, n.run(t.Context(), "dump", "a", lasting(0), idem.WithWait(0)), idem.ErrInProgress)
		require.NoError(t, n.run(t.Context(), "dump", "a", lasting(0)))
		require.WithinDuration(t, began.Add(26*time.Hour), time.Now(), time.Second)
		require.NoError(t, <-first)
		require.Len(t, n.ran, 2)
	})
}
