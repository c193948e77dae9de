package guard_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/expiry"
)

func TestStepsOutliveTheRetentionButTheirResultDoesNot(t *testing.T) {
	t.Parallel()
	for _, recovery := range []idem.Recovery{idem.FailClosed(), idem.Rerun()} {
		synctest.Test(t, func(t *testing.T) {
			g := memoryGuard(t, idem.WithRecovery(recovery))
			_, err := idem.Do(t.Context(), g, order, nil, func(ctx context.Context, a *idem.Attempt) (int, error) {
				n, err := endsAfterAStep(errDeclined)(ctx, a)
				claim := stored(t, g.Store())
				require.Equal(t, expiry.FloorLifetime, claim.ExpiresAt.Sub(claim.LeaseUntil))
				return n, err
			})
			require.ErrorIs(t, err, errDeclined)
			time.Sleep(expiry.Floor)
			res, err := idem.Do(t.Context(), g, order, nil, endsAfterAStep(nil))
			require.NoError(t, err)
			require.Equal(t, 2, res.Record.Attempt)
			require.Equal(t, day, time.Until(res.Record.ExpiresAt))
			require.Empty(t, res.Record.ErrorNames)
		})
	}
}

func TestDailyRetriesWriteWeekly(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := memoryGuard(t)
		first, _ := idem.Do(t.Context(), g, order, nil, returns(0, idem.Unknown(errDeclined)))
		for range 365 {
			time.Sleep(day)
			res, err := idem.Do(t.Context(), g, order, nil, mustNotRun[int](t))
			require.ErrorIs(t, err, idem.ErrInterrupted)
			require.GreaterOrEqual(t, time.Until(res.Record.ExpiresAt), expiry.Floor)
		}
		require.LessOrEqual(t, stored(t, g.Store()).Version-first.Record.Version, uint64(52))
	})
}

// A weekly list would otherwise run an item again a day after an operator has resolved it.
func TestSlidingRetentionReachesTheOutcome(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g, opts := memoryGuard(t), []idem.CallOption{idem.WithRetention(8 * day), idem.WithSlidingRetention()}
		for range 2 {
			time.Sleep(7 * day)
			_, err := idem.Do(t.Context(), g, order, nil, returns(0, idem.Unknown(errDeclined)), opts...)
			require.ErrorIs(t, err, idem.ErrInterrupted)
		}
		rec, err := g.Settle(t.Context(), order, idem.Done(1), "checked")
		require.NoError(t, err)
		require.Equal(t, 10*day, time.Until(rec.ExpiresAt))
	})
}

func TestCorrectedVerdictRestoresTheFloor(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := memoryGuard(t)
		_, _ = idem.Do(t.Context(), g, order, nil, endsAfterAStep(idem.Unknown(errDeclined)))
		_, err := g.Settle(t.Context(), order, idem.Done(1), "checked")
		require.NoError(t, err)
		rec, err := g.Settle(t.Context(), order, idem.NotDone(), "checked again")
		require.NoError(t, err)
		require.Equal(t, expiry.FloorLifetime, time.Until(rec.ExpiresAt))
		require.Equal(t, day, time.Until(rec.OrdinaryExpiry()))
	})
}

// A move between two stores shifts only the expiry, by the difference between their clocks.
func TestShiftedFloorIsNoExtension(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := memoryGuard(t)
		res, _ := idem.Do(t.Context(), g, order, nil, returns(0, idem.Unknown(errDeclined)))
		res.Record.ExpiresAt = res.Record.ExpiresAt.Add(time.Hour)
		require.Equal(t, day+time.Hour, time.Until(res.Record.OrdinaryExpiry()))
	})
}

func TestOnlyKeysThatCallsReturnToGetTheFloor(t *testing.T) {
	t.Parallel()
	for key, want := range map[idem.Key]time.Duration{
		{Scope: "run", ID: "fix"}:                    expiry.FloorLifetime,
		{Scope: "run", ID: "fix@boot-1"}:             expiry.FloorLifetime,
		{Scope: "run", ID: "bill@2000-01@acme"}:      expiry.FloorLifetime,
		{Scope: "run", ID: "dump@2000-01-01@UTC"}:    day,
		{Scope: "run", ID: "dump@2000-01-01@+01:00"}: day,
		{Scope: "dump@2000-01-01@UTC", ID: "a"}:      day,
	} {
		synctest.Test(t, func(t *testing.T) {
			g := memoryGuard(t, idem.WithKind("run"))
			for range 2 {
				res, err := idem.Do(t.Context(), g, key, idem.Parts{{Name: "argv"}}, returns(0, idem.Unknown(errDeclined)))
				require.ErrorIs(t, err, idem.ErrInterrupted)
				require.Equal(t, want, time.Until(res.Record.ExpiresAt), key)
			}
		})
	}
}

// The records of file format 1 have no recovery, so their results look like the data of a package
// with the same kind.
func TestFirstReleasesResultUnderABuiltinKindReplays(t *testing.T) {
	t.Parallel()
	g := memoryGuard(t)
	planted(t, g.Store(), func(r *idem.Record) { r.Kind, r.Owner = "table", "owner" })
	res, err := idem.Do(t.Context(), g, listedKey, nil, mustNotRun[int](t), idem.WithKind("table"))
	require.NoError(t, err)
	require.Equal(t, 1, res.Value)
}
