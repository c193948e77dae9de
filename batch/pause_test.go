package batch_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/batch"
)

// pauseFirst makes the first n attempts at an item return a pause.
func (j *job) pauseFirst(n int, item string, d time.Duration) {
	j.work = func(_ context.Context, id string) error {
		if id != item || n == 0 {
			return nil
		}
		n--
		return fmt.Errorf("send: %w", batch.Pause(errBusy, d))
	}
}

func (j *job) record(id string) (idem.Record, error) {
	return j.guard.Store().Get(j.t.Context(), idem.Key{Scope: "s", ID: id})
}

func TestPauseCountsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j, began := newJob(t), time.Now()
		j.pauseFirst(2, "b", time.Minute)
		ran := j.expect("3 items: 3 completed", nil, abc, batch.MaxFailures(1), batch.GiveUpAfter(1), batch.With(idem.WithBackoff(time.Hour)))
		require.Equal(t, "abbbc", strings.Join(ran, ""))
		require.Equal(t, 2*time.Minute, time.Since(began))
		rec, err := j.record("b")
		require.NoError(t, err)
		require.Nil(t, rec.Failures)
		require.Equal(t, 1, rec.Attempt)
	})
}

func TestPauseUsesNoRetry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j, pause := newJob(t), batch.Pause(errBusy, time.Second)
		errs := []error{pause, errBusy, pause, pause, errBusy}
		j.work = func(context.Context, string) error { return errs[len(j.ran)-1] }
		require.Len(t, j.expect("1 item: 1 failed", errBusy, abc[:1], batch.Retries(1, 0), batch.With(idem.WithBackoff(time.Hour))), 5)
		rec, err := j.record("a")
		require.NoError(t, err)
		require.Equal(t, 1, rec.Failures.Count)
	})
}

func TestPauseHoldsEveryWorkerWithoutAClaim(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j, began := newJob(t), time.Now()
		var paused atomic.Bool
		j.work = func(_ context.Context, id string) error {
			if time.Sleep(time.Second); id == "0" && !paused.Swap(true) {
				return batch.Pause(errBusy, time.Minute)
			}
			time.Sleep(time.Second)
			return nil
		}
		time.AfterFunc(30*time.Second, func() {
			counts, err := j.guard.Counts(t.Context(), "s")
			require.NoError(t, err)
			require.Equal(t, idem.Counts{Done: 3, Listed: 8, NotStarted: 5}, counts)
		})
		j.expect("8 items: 8 completed", nil, numbers(8), batch.Workers(4))
		require.Equal(t, 65*time.Second, time.Since(began))
	})
}

func TestPausedItemGoesBehindTheUntriedOnes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j, began := newJob(t), time.Now()
		j.pauseFirst(4, "a", 0)
		require.Equal(t, "aaabcaa", strings.Join(j.expect("3 items: 3 completed", nil, abc), ""))
		require.Equal(t, (1+2+4+1)*time.Second, time.Since(began), "a success resets the delay")

		j.pauseFirst(3, "x", 0)
		ran := j.expect("2 items: 2 completed", nil, []string{"x", "y", "z"}, batch.Limit(2))
		require.Equal(t, "xxxyx", strings.Join(ran, ""), "it keeps its place within the limit")
	})
}

func TestLongPauseStopsTheBatch(t *testing.T) {
	for d, waited := range map[time.Duration]time.Duration{day: 0, 6 * time.Minute: 12 * time.Minute, 0: 811 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			j, began := newJob(t), time.Now()
			j.failWith(map[string]error{"b": errBusy})
			j.expect("2 items: 1 completed, 1 failed", errBusy, abc[:2])
			before, err := j.record("b")
			require.NoError(t, err)

			j.work = func(context.Context, string) error { return batch.Pause(errBusy, d) }
			summary, err := j.run(abc)
			require.ErrorIs(t, err, errBusy)
			require.Equal(t, waited, time.Since(began))
			require.ErrorContains(t, err, "run it again after "+time.Now().Add(max(d, 5*time.Minute)).Format(time.RFC3339))
			require.Equal(t, batch.Summary{Items: 1, Skipped: 1, Stopped: true, Listed: 3, Remaining: 2, NotStarted: 1}, summary)
			after, err := j.record("b")
			require.NoError(t, err)
			require.Equal(t, before.Failures, after.Failures)
			require.Equal(t, before.UpdatedAt, after.UpdatedAt)
		})
	}
}

func TestStopEndsAPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j, began := newJob(t), time.Now()
		j.pauseFirst(1, "a", 10*time.Minute)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		summary, err := batch.Run(ctx, j.guard, "s", abc, itself, j.fn)
		require.ErrorIs(t, err, context.DeadlineExceeded)
		require.Equal(t, time.Second, time.Since(began))
		require.Equal(t, batch.Summary{Stopped: true, Listed: 3, Remaining: 3, NotStarted: 3}, summary)
	})
}

func TestPauseKeepsFinishedSteps(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j, tickets := newJob(t), 0
		j.work = func(ctx context.Context, _ string) error {
			a, _ := idem.AttemptFrom(ctx)
			if _, err := idem.Step(ctx, a, "ticket", func(context.Context) (int, error) { tickets++; return 0, nil }); err != nil || len(j.ran) > 2 {
				return err
			}
			return batch.Pause(errBusy, time.Second)
		}
		j.expect("1 item: 1 completed", nil, abc[:1])
		rec, err := j.record("a")
		require.NoError(t, err)
		require.Nil(t, rec.Failures)
		require.Equal(t, 1, tickets)
	})
}

func TestPauseOfAGroup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBulk(t)
		b.pauseFirst(1, "b", time.Second)
		require.Equal(t, "abc b d", b.expect("4 items: 4 completed", nil, "abcd"))
		b.whole = func(context.Context, []string) (results, error) {
			b.whole = nil
			return nil, batch.Pause(errBusy, 0)
		}
		began := time.Now()
		require.Equal(t, "xyz xyz", b.expect("3 items: 3 completed", nil, "xyz"))
		require.Equal(t, time.Second, time.Since(began))
	})
}

func TestWhatIsNoPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j, pause := newJob(t), batch.Pause(errBusy, day)
		inner := func(ctx context.Context, fnErr, reportErr error) error {
			_, err := batch.Run(ctx, j.guard, "inner", abc, itself, func(context.Context, string) (int, error) { return 0, fnErr },
				batch.OnItem(func(batch.Item[string, int]) error { return reportErr }))
			return err
		}
		j.work = func(ctx context.Context, id string) error {
			switch id {
			case "0":
				return batch.Pause(nil, time.Second)
			case "1":
				return idem.Unknown(pause)
			case "2":
				return errors.Join(pause, context.DeadlineExceeded)
			case "3":
				return inner(ctx, pause, nil)
			}
			return inner(ctx, nil, pause)
		}
		require.Equal(t, numbers(5), j.expect("5 items: 2 failed, 3 interrupted", batch.ErrIncomplete, numbers(5)))
	})
}
