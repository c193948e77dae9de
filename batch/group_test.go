package batch_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http/httptrace"
	"net/url"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/batch"
)

type results = []batch.Result[string]

// bulk is a job whose function takes groups. Its ran has each group as one string.
type bulk struct {
	*job
	whole func(ctx context.Context, ids []string) (results, error) // nil calls work for each item
}

func newBulk(t *testing.T) *bulk { return &bulk{job: newJob(t)} }

func (b *bulk) fn(ctx context.Context, ids []string) (all results, _ error) {
	b.mu.Lock()
	b.ran = append(b.ran, strings.Join(ids, ""))
	b.mu.Unlock()
	if b.whole != nil {
		return b.whole(ctx, ids)
	}
	for _, id := range ids {
		r := batch.Result[string]{Value: "result of " + id}
		if b.work != nil {
			r.Err = b.work(ctx, id)
		}
		all = append(all, r)
	}
	return all, nil
}

// expect runs one item for each letter in groups of three, and returns the groups.
func (b *bulk) expect(counts string, want error, letters string, opts ...batch.Option) string {
	b.t.Helper()
	b.ran = nil
	summary, err := batch.RunGroups(b.t.Context(), b.guard, "s", strings.Split(letters, ""), itself, 3, b.fn, opts...)
	require.ErrorIs(b.t, err, want)
	require.Equal(b.t, counts, summary.String())
	return strings.Join(b.ran, " ")
}

func TestOnlyPendingItemsJoinAGroup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBulk(t)
		require.Equal(t, "abc d", b.expect("4 items: 4 completed", nil, "abcdefg", batch.Limit(4)))
		require.Equal(t, "xef g", b.expect("8 items: 4 completed, 4 skipped", nil, "xacdeefg"))
		require.Empty(t, b.expect("2 items: 1 would run, 1 skipped", nil, "ay", batch.DryRun()))
		rec, err := b.guard.Store().Get(t.Context(), idem.Key{Scope: "s", ID: "e"})
		require.NoError(t, err)
		require.JSONEq(t, `"result of e"`, string(rec.Value))
	})
}

func TestEachItemOfAGroupHasItsOwnOutcome(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBulk(t)
		b.failWith(map[string]error{"b": errBusy, "c": idem.Permanent(errBusy), "d": idem.Unknown(errBusy), "e": errBusy})
		const counts = "5 items: 1 completed, 3 failed, 1 interrupted"
		require.Equal(t, "abc b de e", b.expect(counts, batch.ErrIncomplete, "abcde", batch.Retries(1, time.Second)))
		require.Equal(t, "be", b.expect("5 items: 1 skipped, 3 failed, 1 interrupted", batch.ErrIncomplete, "abcde", batch.GiveUpAfter(2)))
		require.Empty(t, b.expect("2 items: 2 failed", idem.ErrFailed, "be"))
	})
}

func TestErrorOfAWholeGroup(t *testing.T) {
	refusedRetry := func(ctx context.Context, _ []string) (results, error) {
		trace := httptrace.ContextClientTrace(ctx)
		trace.GetConn("api:80")
		trace.GotConn(httptrace.GotConnInfo{})
		return nil, &url.Error{Op: "Post", URL: "http://api/", Err: &net.OpError{Op: "dial", Err: errBusy}}
	}
	returning := func(all results, err error) func(context.Context, []string) (results, error) {
		return func(context.Context, []string) (results, error) { return all, err }
	}
	for name, c := range map[string]struct {
		whole   func(context.Context, []string) (results, error)
		unknown bool
	}{
		"plain":            {whole: returning(make(results, 3), errBusy)},
		"permanent":        {whole: returning(nil, idem.Permanent(errBusy))},
		"unknown":          {whole: returning(nil, idem.Unknown(errBusy)), unknown: true},
		"too few results":  {whole: returning(make(results, 2), nil), unknown: true},
		"too many results": {whole: returning(make(results, 4), nil), unknown: true},
		"a refused retry":  {whole: refusedRetry, unknown: true},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBulk(t)
			first, second := "3 items: 3 failed", "3 items: 3 completed"
			var want error
			if c.unknown {
				first, second, want = "3 items: 3 interrupted", "3 items: 3 interrupted", idem.ErrInterrupted
			}
			b.whole = c.whole
			b.expect(first, batch.ErrIncomplete, "abc", batch.GiveUpAfter(1))
			b.whole = nil
			b.expect(second, want, "abc")
		})
	}
}

func TestPanicInterruptsItsGroup(t *testing.T) {
	b := newBulk(t)
	b.work = func(context.Context, string) error { panic(errBusy) }
	require.Panics(t, func() { b.expect("", nil, "abcd") })
	b.work = nil
	require.Equal(t, "d", b.expect("4 items: 1 completed, 3 interrupted", idem.ErrInterrupted, "abcd"))
	require.NoError(t, b.guard.Close())
}

func TestItemIsReconciledBeforeItJoins(t *testing.T) {
	b := newBulk(t)
	b.whole = func(context.Context, []string) (results, error) { return nil, idem.Unknown(errBusy) }
	b.expect("3 items: 3 interrupted", errBusy, "abc")
	b.whole = nil
	ask := idem.Reconcile(func(ctx context.Context, rec idem.Record) (idem.Verdict, error) {
		a, err := b.guard.Store().Get(ctx, idem.Key{Scope: "s", ID: "a"})
		require.NoError(t, err)
		require.Equal(t, idem.Interrupted, a.State, "nothing is claimed yet")
		if rec.Key.ID == "b" {
			return idem.Done("found"), nil
		}
		return idem.NotDone(), nil
	})
	require.Equal(t, "ac", b.expect("3 items: 2 completed, 1 skipped", nil, "abc", batch.With(idem.WithRecovery(ask))))
}

func TestIncompleteGroupStartsWhenTheListIsSilent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBulk(t)
		_, err := batch.RunGroups(t.Context(), b.guard, "s", func(yield func(string) bool) {
			_ = yield("a") && yield("b")
			time.Sleep(50 * time.Millisecond)
			_, err := b.guard.Store().Get(t.Context(), idem.Key{Scope: "s", ID: "a"})
			require.ErrorIs(t, err, idem.ErrNotFound, "a waiting item has no claim")
			time.Sleep(time.Second)
			yield("c")
		}, itself, 3, b.fn)
		require.NoError(t, err)
		require.Equal(t, []string{"ab", "c"}, b.ran)
	})
}

func TestLostLeaseEndsItsGroup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBulk(t)
		b.whole = func(ctx context.Context, _ []string) (results, error) {
			rec, err := b.guard.Store().Get(ctx, idem.Key{Scope: "s", ID: "c"})
			require.NoError(t, err)
			rec.Owner = "another"
			_, err = b.guard.Store().Swap(ctx, rec.Version, rec)
			require.NoError(t, err)
			<-ctx.Done()
			require.ErrorIs(t, context.Cause(ctx), idem.ErrLeaseLost)
			return results{{}, {Err: errBusy}, {Err: errBusy}}, nil
		}
		b.expect("3 items: 1 completed, 2 interrupted", idem.ErrLeaseLost, "abc")
	})
}

func TestGroupHasKeysAndNoAttempt(t *testing.T) {
	b := newBulk(t)
	var keys []idem.Key
	b.whole = func(ctx context.Context, ids []string) (results, error) {
		_, found := idem.AttemptFrom(ctx)
		require.False(t, found)
		keys = batch.GroupKeys(ctx)
		return make(results, len(ids)), nil
	}
	var reported []idem.Key
	_, err := idem.Do(t.Context(), b.guard, idem.Key{Scope: "job", ID: "1"}, nil, func(ctx context.Context, _ *idem.Attempt) (batch.Summary, error) {
		return batch.RunGroups(ctx, b.guard, "s", abc, itself, 3, b.fn, batch.With(idem.WithOncePer("year", time.UTC)),
			batch.OnItem(func(it batch.Item[string, string]) error { reported = append(reported, it.Key); return nil }))
	})
	require.NoError(t, err)
	require.Len(t, keys, 3)
	require.Equal(t, reported, keys)
}

func TestGroupCountsOnceInAnOutage(t *testing.T) {
	b := newBulk(t)
	b.whole = func(context.Context, []string) (results, error) { return nil, idem.Unknown(errBusy) }
	summary, err := batch.RunGroups(t.Context(), b.guard, "s", numbers(100), itself, 3, b.fn)
	require.ErrorContains(t, err, "10 attempts in a row have an unknown outcome")
	require.Equal(t, "30 items: 30 interrupted, 70 remaining", fmt.Sprintf("%v, %d remaining", summary, summary.Remaining))
}

func TestSizeOfAGroupIsBounded(t *testing.T) {
	b := newBulk(t)
	require.False(t, slices.ContainsFunc([]int{-1, 0, 10_001}, func(n int) bool {
		_, err := batch.RunGroups(t.Context(), b.guard, "s", abc, itself, n, b.fn)
		return !errors.Is(err, idem.ErrInvalidInput)
	}))
}

func TestItemsSetAsideFormFullGroupsWhileTheListIsBlocked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBulk(t)
		b.work = func(context.Context, string) error { return errBusy }
		for range 2 {
			b.expect("3 items: 3 failed", errBusy, "abc")
		}
		b.ran = nil
		b.whole = func(_ context.Context, ids []string) (results, error) {
			if len(b.ran) <= 3 {
				return nil, batch.Pause(errBusy, time.Second)
			}
			return make(results, len(ids)), nil
		}
		_, err := batch.RunGroups(t.Context(), b.guard, "s", func(yield func(string) bool) {
			_ = yield("a") && yield("b") && yield("c")
			time.Sleep(time.Minute)
			yield("d")
		}, itself, 3, b.fn, batch.Limit(10))
		require.NoError(t, err)
		require.Equal(t, "abc abc abc abc d", strings.Join(b.ran, " "))
	})
}
