package batch_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/batch"
)

// noting returns an OnItem that appends each item and its status to reports.
func noting(reports *[]string) batch.Option {
	return batch.OnItem(func(it batch.Item[string, string]) error {
		*reports = append(*reports, it.Input+" "+string(it.Status))
		return nil
	})
}

// hold runs an item as another process would, and returns once that has started.
func (j *job) hold(id string, d time.Duration) {
	go func() {
		_, _ = idem.Do(j.t.Context(), j.guard, idem.Key{Scope: "s", ID: id}, id, func(context.Context, *idem.Attempt) (string, error) {
			time.Sleep(d)
			return "", nil
		})
	}()
	synctest.Wait()
}

func TestReportsAreTrueAndInOrder(t *testing.T) {
	for seed := range uint64(60) {
		synctest.Test(t, func(t *testing.T) {
			random, b := rand.New(rand.NewPCG(seed, 0)), newBulk(t)
			_, err := b.run(numbers(10))
			require.NoError(t, err)
			b.work = func(_ context.Context, id string) error {
				n, _ := strconv.Atoi(id)
				time.Sleep(time.Duration(n%3) * time.Second)
				return map[int]error{0: errBusy, 1: idem.Unknown(errBusy)}[n%5]
			}
			var list, want, reports []string
			for range 80 {
				n := random.IntN(30)
				id, status := strconv.Itoa(n), map[int]batch.Status{0: batch.Failed, 1: batch.Interrupted}[n%5]
				if n < 10 || status == "" && slices.Contains(list, id) {
					status = batch.Skipped
				} else if status == "" {
					status = batch.Completed
				}
				list, want = append(list, id), append(want, id+" "+string(status))
			}
			workers := 1 + int(seed%2)*3
			_, err = batch.RunGroups(t.Context(), b.guard, "s", list, itself, 1+int(seed%3)*2, b.fn, noting(&reports), batch.Workers(workers))
			require.ErrorIs(t, err, batch.ErrIncomplete)
			if workers > 1 { // only the reports of one id keep their order
				byID := func(x, y string) int { return strings.Compare(strings.Fields(x)[0], strings.Fields(y)[0]) }
				slices.SortStableFunc(want, byID)
				slices.SortStableFunc(reports, byID)
			}
			require.Equal(t, want, reports, "seed %d", seed)
		})
	}
}

func TestItemElsewhereDoesNotHoldUpReports(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j := newJob(t)
		j.hold("a", time.Minute)
		var reports []string
		j.expect("4 items: 2 completed, 2 skipped", nil, []string{"a", "b", "a", "c"}, noting(&reports))
		require.Equal(t, []string{"b completed", "c completed", "a skipped", "a skipped"}, reports)
	})
}

func TestWaitingReportsAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, done := newBulk(t), numbers(3000)
		_, err := b.run(done)
		require.NoError(t, err)
		b.ran = nil
		b.work = func(context.Context, string) error { time.Sleep(time.Minute); return nil }
		list, reported, ahead := slices.Concat([]string{"a"}, done, []string{"b"}), make(chan string, 4000), 0
		_, err = batch.RunGroups(t.Context(), b.guard, "s", func(yield func(string) bool) {
			for i, id := range list {
				ahead = max(ahead, i-len(reported))
				yield(id)
			}
		}, itself, 100, b.fn, batch.OnItem(func(it batch.Item[string, string]) error { reported <- it.Input; return nil }))
		require.NoError(t, err)
		require.Equal(t, []string{"a", "b"}, b.ran)
		require.InDelta(t, 1024+64, ahead, 4)
		for _, id := range list {
			require.Equal(t, id, <-reported)
		}
	})
}

func TestManyDuplicatesOfAnAwaitedItem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j := newJob(t)
		j.hold("a", time.Minute)
		j.expect("3,001 items: 1 completed, 3,000 skipped", nil, append(slices.Repeat(abc[:1], 3000), "b"))
	})
}

func TestDuplicateOfAnUnstartedItemIsNotReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j := newJob(t)
		j.work = func(context.Context, string) error { time.Sleep(time.Second); return errBusy }
		var reports []string
		summary, err := j.run([]string{"a", "b", "b", "a"}, noting(&reports), batch.MaxFailures(1))
		require.ErrorIs(t, err, errBusy)
		require.Equal(t, []string{"a failed", "a failed"}, reports)
		require.Equal(t, 1, summary.Remaining)
	})
}

// A crawler's list waits for the reports of its earlier items.
func TestItemsSetAsideRunWhileTheListIsBlocked(t *testing.T) {
	for name, setAside := range map[string]func(*job){
		"elsewhere": func(j *job) { j.hold("0", time.Minute) },
		"paused":    func(j *job) { j.pauseFirst(4, "0", time.Second) },
		"postponed": func(j *job) {
			j.failWith(map[string]error{"0": errBusy})
			for range 2 {
				j.expect("1 item: 1 failed", errBusy, numbers(1))
			}
			j.work = nil
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				j, next := newJob(t), make(chan struct{}, 3)
				setAside(j)
				summary, err := j.runOn(t.Context(), func(yield func(string) bool) {
					for i := 0; i < 3 && yield(fmt.Sprint(i)); i++ {
						<-next
					}
				}, batch.Limit(10), batch.OnItem(func(batch.Item[string, string]) error { next <- struct{}{}; return nil }))
				require.NoError(t, err)
				require.Equal(t, 3, summary.Completed+summary.Skipped)
			})
		})
	}
}
