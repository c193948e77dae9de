package batch_test

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"math"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/batch"
)

const day = 24 * time.Hour

var errBusy = errors.New("busy")

// job runs batches of strings, and counts their effects.
type job struct {
	t     *testing.T
	guard *idem.Guard
	work  func(ctx context.Context, id string) error // nil succeeds

	mu  sync.Mutex
	ran []string
}

func newJob(t *testing.T) *job { return &job{t: t, guard: newGuard()} }

func itself(id string) string { return id }

func (j *job) fn(ctx context.Context, id string) (string, error) {
	j.mu.Lock()
	j.ran = append(j.ran, id)
	j.mu.Unlock()
	if j.work == nil {
		return "result of " + id, nil
	}
	return "result of " + id, j.work(ctx, id)
}

func (j *job) runOn(ctx context.Context, items iter.Seq[string], opts ...batch.Option) (batch.Summary, error) {
	return batch.Run(ctx, j.guard, "s", items, itself, j.fn, opts...)
}

func (j *job) run(ids []string, opts ...batch.Option) (batch.Summary, error) {
	return j.runOn(j.t.Context(), slices.Values(ids), opts...)
}

// expect runs a batch, checks its counts and its error, and returns the items that ran.
func (j *job) expect(counts string, want error, ids []string, opts ...batch.Option) []string {
	j.t.Helper()
	j.ran = nil
	summary, err := j.run(ids, opts...)
	require.ErrorIs(j.t, err, want)
	require.Equal(j.t, counts, summary.String())
	return j.ran
}

func (j *job) failWith(errs map[string]error) {
	j.work = func(_ context.Context, id string) error { return errs[id] }
}

func numbers(n int) (ids []string) {
	for i := range n {
		ids = append(ids, strconv.Itoa(i))
	}
	return ids
}

var abc = []string{"a", "b", "c"}

func TestOutcomes(t *testing.T) {
	j, ids := newJob(t), []string{"done", "plain", "permanent", "unknown", "", "done", "plain", ""}
	j.failWith(map[string]error{"plain": errBusy, "permanent": idem.Permanent(errBusy), "unknown": idem.Unknown(errBusy)})
	errs := map[string]error{}
	note := batch.OnItem(func(it batch.Item[string, string]) error {
		if it.Err != nil && errs[it.Input] == nil {
			errs[it.Input] = it.Err
		}
		return nil
	})
	retries := batch.Retries(1, 0)
	ran := j.expect("8 items: 1 completed, 1 skipped, 5 failed, 1 interrupted", batch.ErrIncomplete, ids, note, retries)
	require.Equal(t, []string{"done", "plain", "plain", "permanent", "unknown"}, ran)
	require.Empty(t, j.expect("8 items: 2 would run, 2 skipped, 3 failed, 1 interrupted", batch.ErrIncomplete, ids, batch.DryRun()))
	require.Equal(t, []string{"plain"}, j.expect("8 items: 2 skipped, 5 failed, 1 interrupted", batch.ErrIncomplete, ids, note))
	for id, want := range map[string]error{"plain": errBusy, "permanent": idem.ErrFailed, "unknown": idem.ErrInterrupted, "": idem.ErrInvalidKey} {
		require.ErrorIs(t, errs[id], want, id)
	}
	rec, err := j.guard.Store().Get(t.Context(), idem.Key{Scope: "s", ID: "plain"})
	require.NoError(t, err)
	require.Equal(t, 2, rec.Failures.Count, "the retries of a call count once")
}

// An error of the function may wrap the guard's answer for another key.
func TestErrorOfANestedCallFailsOnlyItsItem(t *testing.T) {
	j := newJob(t)
	j.failWith(map[string]error{"a": fmt.Errorf("inner: %w", idem.ErrInProgress), "b": fmt.Errorf("inner: %w", idem.ErrValueNotKept)})
	require.Equal(t, abc, j.expect("3 items: 1 completed, 2 failed", idem.ErrInProgress, abc))
}

func TestChangedInput(t *testing.T) {
	type doc struct{ ID, Text string }
	g, ran := newGuard(), atomic.Int64{}
	run := func(docs []doc, opts ...idem.CallOption) (string, error) {
		summary, err := batch.Run(t.Context(), g, "s", slices.Values(docs), func(d doc) string { return d.ID },
			func(context.Context, doc) (int64, error) { return ran.Add(1), nil }, batch.With(opts...))
		return summary.String(), err
	}
	var docs []doc
	for _, id := range numbers(1500) { // enough for an index
		docs = append(docs, doc{id, "old"})
	}
	_, err := run(docs)
	require.NoError(t, err)
	counts, err := run(append(docs[:1500:1500], doc{"1499", "other"}))
	require.ErrorIs(t, err, idem.ErrMismatch)
	require.Equal(t, "1,501 items: 1,500 skipped, 1 failed", counts)
	docs[1499].Text = "new"
	counts, err = run(docs)
	require.ErrorIs(t, err, idem.ErrMismatch)
	require.Equal(t, "1,500 items: 1,499 skipped, 1 failed", counts)
	counts, err = run(docs, idem.WithRerunOnChange())
	require.NoError(t, err)
	require.Equal(t, "1,500 items: 1 completed, 1,499 skipped", counts)

	counts, err = run([]doc{{"0", "old"}, {"0", "other"}}, idem.WithRerunOnChange())
	require.ErrorIs(t, err, idem.ErrMismatch)
	require.Equal(t, "2 items: 1 skipped, 1 failed", counts)
	_, err = run(docs, idem.WithForce())
	require.ErrorIs(t, err, idem.ErrInvalidInput)
	require.EqualValues(t, 1501, ran.Load())
}

func TestLimitsAndBackoff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j := newJob(t)
		j.failWith(map[string]error{"a": errBusy, "b": errBusy})
		require.Equal(t, []string{"a"}, j.expect("1 item: 1 failed", errBusy, abc, batch.MaxFailures(1)))
		for _, next := range []string{"a", "b", "b", "c", "a", "b"} { // each fails twice, and then the oldest failure is next
			time.Sleep(time.Second)
			j.ran = nil
			_, err := j.run(abc, batch.Limit(1))
			require.Equal(t, []string{next}, j.ran)
			require.Equal(t, next == "c", err == nil, next)
		}
		summary, err := j.run(append(abc[:3:3], "d"), batch.Limit(0))
		require.NoError(t, err)
		require.Equal(t, batch.Summary{Stopped: true, Listed: 4, Remaining: 3, NotStarted: 1}, summary)

		backoff := batch.With(idem.WithBackoff(time.Hour))
		require.Len(t, j.expect("1 item: 1 failed", errBusy, abc[:1], backoff, batch.Retries(2, time.Second)), 3)
		require.Empty(t, j.expect("1 item: 1 waiting", idem.ErrNotDue, abc[:1], backoff))
		require.Empty(t, j.expect("1 item: 1 waiting", idem.ErrNotDue, abc[:1], backoff, batch.DryRun()))
		time.Sleep(time.Hour)
		j.work = nil
		j.expect("3 items: 2 completed, 1 skipped", nil, abc, backoff)
	})
}

func TestGivingUpCountsCalls(t *testing.T) {
	j := newJob(t)
	j.failWith(map[string]error{"a": errBusy})
	for _, want := range []struct {
		err  error
		runs int
	}{{errBusy, 3}, {errBusy, 3}, {idem.ErrFailed, 3}, {idem.ErrFailed, 0}} {
		require.Len(t, j.expect("1 item: 1 failed", want.err, abc[:1], batch.GiveUpAfter(3), batch.Retries(2, 0)), want.runs)
	}
}

func TestStopping(t *testing.T) {
	for _, aborts := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			j := newJob(t)
			j.work = func(ctx context.Context, _ string) error {
				select {
				case <-ctx.Done():
					return ctx.Err()
				case <-time.After(time.Minute):
					return nil
				}
			}
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			stop, opts, want := ctx, []batch.Option{batch.Workers(2)}, batch.Counts{Items: 2, Completed: 2}
			if aborts {
				stop, opts, want = t.Context(), append(opts, batch.Abort(ctx)), batch.Counts{Items: 2, Interrupted: 2}
			}
			summary, err := j.runOn(stop, slices.Values(numbers(5)), opts...)
			require.ErrorIs(t, err, context.DeadlineExceeded)
			require.Equal(t, batch.Summary{Counts: want, Stopped: true, Listed: 5, Remaining: 3, NotStarted: 3}, summary)
			require.Len(t, j.ran, 2)
		})
	}
}

func TestCancelledBatchCountsWhatRemains(t *testing.T) {
	// Each sequence yields n items, or fewer if it watches ctx, and then calls end. 24 of them start.
	for name, c := range map[string]struct {
		n                 int
		watches           bool
		end               func(ctx, test context.Context)
		pause             time.Duration
		listed, remaining int
	}{
		"within the queue":      {n: 60, listed: 60, remaining: 36},
		"ends after the stop":   {n: 2000, listed: -1, remaining: -1},
		"cut short by ctx":      {n: 2000, watches: true, listed: -1, remaining: -1},
		"idle until ctx ends":   {n: 24, end: func(ctx, _ context.Context) { <-ctx.Done() }, listed: -1, remaining: -1},
		"blocked after its end": {n: 2000, end: func(_, test context.Context) { <-test.Done() }, listed: -1, remaining: -1},
		"endless":               {n: math.MaxInt, pause: time.Millisecond, listed: -1, remaining: -1},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				j, began := newJob(t), time.Now()
				j.work = func(context.Context, string) error { time.Sleep(200 * time.Millisecond); return nil }
				ctx, cancel := context.WithTimeout(t.Context(), 500*time.Millisecond)
				defer cancel()
				summary, err := j.runOn(ctx, func(yield func(string) bool) {
					for i := 0; i < c.n && (!c.watches || ctx.Err() == nil) && yield(strconv.Itoa(i)); i++ {
						time.Sleep(c.pause)
					}
					if c.end != nil {
						c.end(ctx, t.Context())
					}
				}, batch.Workers(8))
				require.ErrorIs(t, err, context.DeadlineExceeded)
				require.Less(t, time.Since(began), 2*time.Second)
				require.Len(t, j.ran, 24)
				require.Equal(t, batch.Summary{
					Items: 24, Completed: 24, Stopped: true, Listed: c.listed, Remaining: c.remaining, NotStarted: c.remaining,
				}, summary)
				counts, err := j.guard.Counts(t.Context(), "s")
				require.NoError(t, err)
				want := idem.Counts{Done: 24, Listed: int64(c.listed), NotStarted: int64(c.remaining)}
				if c.listed < 0 { // a lower bound
					require.Equal(t, c.n > 24, counts.NotStarted > 0)
					require.LessOrEqual(t, counts.NotStarted, int64(c.n-24))
					want.NotStarted = counts.NotStarted
				}
				require.Equal(t, want, counts)
			})
		})
	}
}

func TestItemOfAnotherCallerIsAwaitedAtTheEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j := newJob(t)
		go func() {
			_, _ = idem.Do(t.Context(), j.guard, idem.Key{Scope: "s", ID: "a"}, "a", func(context.Context, *idem.Attempt) (string, error) {
				time.Sleep(10 * time.Second)
				return "", errBusy
			})
		}()
		synctest.Wait()
		ran := j.expect("2 items: 1 completed, 1 in progress", idem.ErrInProgress, abc[:2], batch.With(idem.WithWait(time.Second)))
		require.Equal(t, []string{"b"}, ran)
		require.Equal(t, []string{"c", "a"}, j.expect("3 items: 2 completed, 1 skipped", nil, abc))
	})
}

func TestFaultsOfTheCallerLoseNothing(t *testing.T) {
	ids := numbers(200)
	faults := map[string]func() error{
		"error":  func() error { return errBusy },
		"panic":  func() error { panic(errBusy) },
		"Goexit": func() error { runtime.Goexit(); return nil },
	}
	for _, place := range []string{"sequence", "id", "function", "callback"} {
		for name, fault := range faults {
			if name == "error" && place != "callback" {
				continue
			}
			t.Run(name+" in the "+place, func(t *testing.T) {
				j := newJob(t)
				at := func(here, id string) error {
					if here == place && id == "100" {
						return fault()
					}
					return nil
				}
				j.work = func(_ context.Context, id string) error { return at("function", id) }
				items := func(yield func(string) bool) {
					for i := 0; i < len(ids) && at("sequence", ids[i]) == nil && yield(ids[i]); i++ {
					}
				}
				err := func() (err error) {
					defer func() {
						if p := recover(); name != "error" {
							err, _ = p.(error)
						}
					}()
					_, err = batch.Run(t.Context(), j.guard, "s", items, func(id string) string { _ = at("id", id); return id }, j.fn,
						batch.Workers(4), batch.OnItem(func(it batch.Item[string, string]) error { return at("callback", it.Input) }))
					return err
				}()
				require.Error(t, err)
				require.Equal(t, name != "Goexit", errors.Is(err, errBusy), err)

				j.work = nil
				summary, err := j.run(ids)
				require.ElementsMatch(t, ids, j.ran)
				require.Equal(t, place == "function", summary.Interrupted == 1)
				require.Equal(t, place == "function", err != nil, err)
			})
		}
	}
}

func TestSequenceThatNeverEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j, feed := newJob(t), make(chan string)
		defer close(feed)
		endless := func(yield func(string) bool) {
			for i := 0; yield(strconv.Itoa(i)); i++ {
				time.Sleep(time.Millisecond)
			}
		}
		summary, err := j.runOn(t.Context(), endless, batch.Limit(3))
		require.NoError(t, err)
		require.Equal(t, batch.Summary{Items: 3, Completed: 3, Stopped: true, Listed: -1, Remaining: -1, NotStarted: -1}, summary)

		stalled := func(yield func(string) bool) { _ = yield("2") && yield("3") && yield(<-feed) }
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		began := time.Now()
		summary, err = j.runOn(ctx, stalled, batch.OnItem(func(batch.Item[string, string]) error {
			if time.Since(began) > time.Second {
				return errors.New("an outcome waited for the sequence")
			}
			return nil
		}))
		require.ErrorIs(t, err, context.DeadlineExceeded)
		require.Equal(t, "2 items: 1 completed, 1 skipped", summary.String())
		require.Equal(t, numbers(4), j.ran)
	})
}

func TestItemIsRememberedWhileItIsListed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j, ids := newJob(t), numbers(1200)
		j.expect("1,200 items: 1,200 completed", nil, ids)
		for range 3 {
			time.Sleep(399 * day)
			j.expect("1,199 items: 1,199 skipped", nil, ids[1:])
		}
		require.Equal(t, ids[:1], j.expect("1,200 items: 1 completed, 1,199 skipped", nil, ids))

		chosen := batch.With(idem.WithRetention(day))
		for _, want := range []string{"completed", "skipped", "completed"} {
			j.expect("1 item: 1 "+want, nil, abc[:1], chosen)
			time.Sleep(day * 2 / 3)
		}
	})
}

// A file renews its records in bulk, which must not leave an earlier version in its cache.
func TestFilesRenewListedItems(t *testing.T) {
	for name, open := range map[string]func(string, ...idem.Option) (*idem.Guard, error){"Open": idem.Open, "OpenShared": idem.OpenShared} {
		t.Run(name, func(t *testing.T) {
			g, err := open(filepath.Join(t.TempDir(), "idem.db"))
			require.NoError(t, err)
			defer func() { require.NoError(t, g.Close()) }()
			j, ids := &job{t: t, guard: g}, numbers(1200)
			j.expect("1,200 items: 1,200 completed", nil, ids, batch.Workers(64), batch.With(idem.WithRetention(day)))
			j.expect("1,199 items: 1,199 skipped", nil, ids[1:])
			for _, id := range ids {
				rec, err := g.Store().Get(t.Context(), idem.Key{Scope: "s", ID: id})
				require.NoError(t, err)
				require.Equal(t, id != "0", time.Until(rec.ExpiresAt) > 400*day, id)
			}
		})
	}
}

func TestResultsAreReadOnRequest(t *testing.T) {
	j := newJob(t)
	j.expect("1 item: 1 completed", nil, abc[:1])
	results := map[batch.Status]string{}
	collect := batch.OnItem(func(it batch.Item[string, string]) error {
		value, err := it.Result(t.Context())
		require.Equal(t, it.Status == batch.WouldRun, errors.Is(err, idem.ErrNotFound))
		results[it.Status] = value
		return nil
	})
	j.expect("2 items: 1 would run, 1 skipped", nil, abc[:2], collect, batch.DryRun())
	j.expect("2 items: 1 completed, 1 skipped", nil, abc[:2], collect)
	require.Equal(t, map[batch.Status]string{batch.Skipped: "result of a", batch.Completed: "result of b", batch.WouldRun: ""}, results)
}

func TestBadArgumentsAndDryRunsWriteNothing(t *testing.T) {
	j := newJob(t)
	for _, bad := range []batch.Option{
		batch.Workers(0), batch.Limit(-1), batch.Retries(1, -1), batch.OnItem(func(batch.Item[int, string]) error { return nil }),
	} {
		j.expect("0 items", idem.ErrInvalidInput, abc, bad)
	}
	_, err := batch.Run(t.Context(), j.guard, "a/b", maps.Keys(map[string]int{"a": 1}), itself, j.fn)
	require.ErrorIs(t, err, idem.ErrInvalidKey)
	j.expect("3 items: 3 would run", nil, abc, batch.DryRun())
	for rec, err := range j.guard.Store().Scan(t.Context(), idem.Query{}) {
		require.NoError(t, err)
		t.Errorf("%s was stored", rec.Key)
	}
}

func TestFailureOfTheStoreStopsTheBatch(t *testing.T) {
	j := newJob(t)
	closes := batch.OnItem(func(batch.Item[string, string]) error { return j.guard.Close() })
	require.Equal(t, abc[:1], j.expect("1 item: 1 completed", idem.ErrClosed, abc, closes))
}
