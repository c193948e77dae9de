package batch_test

import (
	"context"
	"iter"
	"slices"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/batch"
)

// endingWith yields ids, and then err unless that is nil.
func endingWith(err error, ids ...string) iter.Seq2[string, error] {
	return func(yield func(string, error) bool) {
		for _, id := range ids {
			if !yield(id, nil) {
				return
			}
		}
		if err != nil && yield("", err) {
			yield("after the error", nil)
		}
	}
}

func ranOf[L batch.List[string]](t *testing.T, list L) []string {
	j := newJob(t)
	_, err := batch.Run(t.Context(), j.guard, "s", list, itself, j.fn)
	require.NoError(t, err)
	return j.ran
}

func TestKindsOfList(t *testing.T) {
	type (
		names []string
		seq   func(func(string) bool)
		seq2  func(func(string, error) bool)
	)
	require.Equal(t, abc, ranOf(t, abc))
	require.Equal(t, abc, ranOf(t, names(abc)))
	require.Equal(t, abc, ranOf(t, seq(slices.Values(abc))))
	require.Equal(t, abc, ranOf(t, endingWith(nil, abc...)))
	require.Equal(t, abc, ranOf(t, seq2(endingWith(nil, abc...))))
	require.Empty(t, ranOf(t, names(nil)))
}

func TestSliceHasItsLengthFromTheStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j := newJob(t)
		ctx, stop := context.WithCancel(t.Context())
		j.work = func(context.Context, string) error {
			time.Sleep(time.Second)
			counts, err := j.guard.Counts(t.Context(), "s")
			require.NoError(t, err)
			require.EqualValues(t, 2000, counts.Listed)
			stop()
			return nil
		}
		summary, err := batch.Run(ctx, j.guard, "s", numbers(2000), itself, j.fn)
		require.ErrorIs(t, err, context.Canceled)
		require.Equal(t, batch.Summary{Items: 1, Completed: 1, Stopped: true, Listed: 2000, Remaining: 1999, NotStarted: 1999}, summary)
	})
}

func TestErrorEndsTheList(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j := newJob(t)
		j.hold("a", time.Minute)
		summary, err := batch.Run(t.Context(), j.guard, "s", endingWith(errBusy, abc...), itself, j.fn)
		require.EqualError(t, err, `batch "s": list the items: busy`)
		require.Equal(t, batch.Summary{Items: 3, Completed: 2, Skipped: 1, Stopped: true, Listed: -1, Remaining: -1, NotStarted: -1}, summary)

		_, err = batch.Run(t.Context(), j.guard, "s", endingWith(errBusy, "x", "y"), itself, j.fn, batch.Limit(1))
		require.ErrorIs(t, err, errBusy)
	})
}

func TestErrorAfterAStopIsNoFailedListing(t *testing.T) {
	j := newJob(t)
	ctx, cancel := context.WithCancel(t.Context())
	_, err := batch.Run(ctx, j.guard, "s", func(yield func(string, error) bool) { cancel(); yield("", errBusy) }, itself, j.fn)
	require.EqualError(t, err, `batch "s": context canceled`)
	counts, err := j.guard.Counts(t.Context(), "s")
	require.NoError(t, err)
	require.Empty(t, counts.ListError)
}

func TestSequenceThatAnAbortEndsIsIncomplete(t *testing.T) {
	for range 50 {
		j := newJob(t)
		abort, cancel := context.WithCancel(t.Context())
		summary, err := j.runOn(t.Context(), func(func(string) bool) { cancel() }, batch.Abort(abort))
		require.ErrorIs(t, err, context.Canceled)
		require.Equal(t, -1, summary.Listed)
	}
}

func TestSequenceThatIgnoresAStopEndsNoProcess(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j := newJob(t)
		require.Panics(t, func() {
			_, _ = j.runOn(t.Context(), func(yield func(string) bool) {
				for i := range 2000 {
					time.Sleep(2 * time.Millisecond)
					yield(strconv.Itoa(i))
				}
			}, batch.Limit(2))
		})
	})
}

func TestForgottenItemRunsAgain(t *testing.T) {
	j, ids := newJob(t), numbers(3000) // enough for an index
	j.expect("3,000 items: 3,000 completed", nil, ids)
	j.ran = nil
	_, err := j.runOn(t.Context(), func(yield func(string) bool) {
		for _, id := range ids {
			if id == "2999" {
				require.NoError(t, j.guard.Forget(t.Context(), idem.Key{Scope: "s", ID: id}))
			}
			yield(id)
		}
	})
	require.NoError(t, err)
	require.Equal(t, []string{"2999"}, j.ran)
}
