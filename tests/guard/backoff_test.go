package guard_test

import (
	"context"
	"errors"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/private"
)

func failOrder(t *testing.T, g *idem.Guard, failure error, opts ...idem.CallOption) idem.Record {
	t.Helper()
	res, err := idem.Do(t.Context(), g, order, nil, returns(0, failure), opts...)
	require.ErrorIs(t, err, failure)
	return res.Record
}

func TestBackoffDoublesAndOutlivesTheRetention(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const limit, retention = 10 * time.Minute, 5 * time.Second
		g, began := memoryGuard(t, idem.WithBackoff(limit), idem.WithRetention(retention)), time.Now()
		for i, full := range []time.Duration{time.Minute, 2 * time.Minute, 4 * time.Minute, 8 * time.Minute, limit, limit} {
			rec := failOrder(t, g, errDeclined)
			wait := time.Until(rec.Failures.RetryAt)
			require.Equal(t, i+1, rec.Failures.Count)
			require.WithinDuration(t, began, rec.Failures.Since, 0)
			require.InDelta(t, 0.875, float64(wait)/float64(full), 0.075)
			require.Equal(t, wait+retention, time.Until(rec.ExpiresAt))
			require.Equal(t, rec.Failures.RetryAt, private.RetryAt(&rec, limit))

			time.Sleep(wait - time.Millisecond)
			counters := g.Counters()
			action, _, err := g.Predict(t.Context(), order, nil)
			require.NoError(t, err)
			require.Equal(t, idem.ActionWait, action)
			_, err = idem.Do(t.Context(), g, order, nil, mustNotRun[int](t), idem.WithWait(time.Hour))
			require.ErrorContains(t, err, "is waiting after failure "+strconv.Itoa(i+1)+", retry after 1s: "+errDeclined.Error())
			_, waiting := private.Waiting(err)
			require.True(t, waiting)
			require.Equal(t, counters, g.Counters())
			time.Sleep(time.Millisecond)
		}
		failOrder(t, g, errDeclined)
		res, err := idem.Do(t.Context(), g, order, nil, returns(1, nil), idem.WithBackoff(0))
		require.NoError(t, err)
		require.Equal(t, retention, time.Until(res.Record.ExpiresAt), "a success does not inherit the wait")
	})
}

func TestBackoffHoldsOnlyARetry(t *testing.T) {
	t.Parallel()
	notDone := idem.Reconcile(func(context.Context, idem.Record) (idem.Verdict, error) { return idem.NotDone(), nil })
	unknown := returns(0, idem.Unknown(errDeclined))
	for name, c := range map[string]struct {
		work   func(context.Context, *idem.Attempt) (int, error)
		option idem.CallOption
		want   idem.Action
	}{
		"after a step":  {endsAfterAStep(errDeclined), idem.WithKeepFailure(), idem.ActionWait},
		"rerun":         {unknown, idem.WithRecovery(idem.Rerun()), idem.ActionWait},
		"reconcile":     {unknown, idem.WithRecovery(notDone), idem.ActionWait},
		"fail closed":   {unknown, idem.WithKeepFailure(), idem.ActionReject},
		"permanent":     {returns(0, idem.Permanent(errDeclined)), idem.WithKeepFailure(), idem.ActionFail},
		"another kind":  {returns(0, errDeclined), idem.WithKind("http"), idem.ActionRun},
		"without limit": {returns(0, errDeclined), idem.WithBackoff(0), idem.ActionRerun},
	} {
		g := memoryGuard(t, idem.WithBackoff(time.Hour))
		res, err := idem.Do(t.Context(), g, order, nil, c.work, c.option)
		require.Error(t, err, name)
		action, _, err := g.Predict(t.Context(), order, nil, c.option)
		require.NoError(t, err, name)
		require.Equal(t, c.want, action, name)
		require.Equal(t, c.want == idem.ActionWait, !private.RetryAt(&res.Record, time.Hour).IsZero(), name)
	}
}

func TestBackoffEndsEarly(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := memoryGuard(t, idem.WithBackoff(time.Hour))
		failOrder(t, g, errDeclined)
		retried := failOrder(t, g, errDeclined, private.With(private.Rules{Retry: true}))
		require.Equal(t, 1, retried.Failures.Count)

		_, err := idem.Internal.Amend(t.Context(), g.Store(), retried, private.MakeDue)
		require.NoError(t, err)
		failOrder(t, g, errDeclined)

		time.Sleep(time.Second)
		_, err = idem.Do(t.Context(), g, order, nil, endsAfterAStep(errDeclined), idem.WithBackoff(time.Second))
		require.ErrorIs(t, err, errDeclined)

		_, err = g.Settle(t.Context(), order, idem.NotDone(), "repaired")
		require.NoError(t, err)
		res, err := idem.Do(t.Context(), g, order, nil, endsAfterAStep(nil))
		require.NoError(t, err)
		require.Equal(t, 3, res.Record.Failures.Count)
	})
}

func TestBackoffRejectsALimitWithoutAUnit(t *testing.T) {
	t.Parallel()
	for _, limit := range []time.Duration{-time.Hour, 3600, idem.MaxRetention + 1} {
		_, err := idem.Do(t.Context(), memoryGuard(t), order, nil, mustNotRun[int](t), idem.WithBackoff(limit))
		require.ErrorContains(t, err, "WithBackoff")
	}
}

func TestBackoffInAnOutageOfADay(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const items = 200
		g, end := memoryGuard(t, idem.WithBackoff(time.Hour)), time.Now().Add(24*time.Hour)
		started, delivered := 0, 0
		upload := func(context.Context, *idem.Attempt) (int, error) {
			if started++; time.Now().Before(end) {
				return 0, errDeclined
			}
			delivered++
			return 0, nil
		}
		for ; time.Since(end) < time.Hour; time.Sleep(time.Minute) {
			for i := range items {
				_, _ = idem.Do(t.Context(), g, idem.Key{Scope: "upload", ID: strconv.Itoa(i)}, nil, upload)
			}
		}
		require.Less(t, started, 7000)
		require.Equal(t, items, delivered)
	})
}

func TestFailureHistoryIsKeptOnlyOnRequest(t *testing.T) {
	t.Parallel()
	g := memoryGuard(t, idem.WithRecovery(idem.Rerun()))
	require.Nil(t, failOrder(t, g, idem.Unknown(errDeclined)).Failures)

	long := errors.New("x" + strings.Repeat("é", 1000))
	require.Len(t, failOrder(t, g, long, idem.WithKeepFailure()).Failures.LastError, 767)
	require.Equal(t, 2, failOrder(t, g, idem.Unknown(errDeclined)).Failures.Count, "any call continues a history")

	stored(t, g.Store()).Failures.Count = 9
	res, err := idem.Do(t.Context(), g, order, nil, returns(1, nil))
	require.NoError(t, err)
	require.Equal(t, 2, res.Record.Failures.Count)

	res, err = idem.Do(t.Context(), g, order, nil, returns(1, nil), idem.WithForce(), idem.WithKeepFailure())
	require.NoError(t, err)
	require.Nil(t, res.Record.Failures, "a success at the first try has no history")
}
