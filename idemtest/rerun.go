package idemtest

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/idembolt/idem"
)

// rerunChecks replace and remove finished records, through every way to call a guard.
func rerunChecks() []check {
	return []check{
		{name: "changed input replaces a finished record", run: everyWay(rerunOnChange)},
		{name: "failed rerun restores the record", run: everyWay(rerunRestores)},
		{name: "older input never replaces a newer one", overlaps: true, run: everyWay(rerunOvertaken)},
		{name: "newest of the waiting inputs runs last", overlaps: true, run: everyWay(rerunQueue)},
		{name: "force replaces a finished record", run: everyWay(rerunForced)},
		{name: "forced calls that wait run once each, in turn", overlaps: true, run: everyWay(rerunCrowd)},
		{name: "kept failure is visible and frees the key", run: everyWay(rerunKeptFailure)},
		{name: "failures are remembered beyond a success", run: everyWay(failuresRemembered)},
		{name: "failing key waits without a write", run: everyWay(failuresBackOff)},
		{name: "forgotten key is new", run: everyWay(rerunForgotten)},
		{name: "running attempt is not overridden", overlaps: true, run: everyWay(rerunRunning)},
		{name: "unresolved attempt is left to the recovery", run: everyWay(rerunUnresolved)},
		{name: "sliding retention renews once", run: everyWay(retentionSlides)},
		{name: "retry keeps a longer retention", run: everyWay(retentionSurvives)},
	}
}

var errRefused = errors.New("refused")

type work func() (string, error)

// caller calls a guard for one key, in the way that the key's ID names.
type caller struct {
	t   *testing.T
	g   *idem.Guard
	key idem.Key
	ctx context.Context
}

func everyWay(scenario func(caller)) func(*testing.T, *subject) {
	return func(t *testing.T, s *subject) {
		t.Helper()
		g := s.guard(t, idem.WithTraceFrom(delay))
		ways := []string{"Do", "Func", "WithCommit"}
		if _, err := g.BoltStore(); err == nil {
			ways = append(ways, "DoTx")
		}
		for _, way := range ways {
			scenario(caller{t, g, key(way), t.Context()})
		}
	}
}

func (c caller) call(input string, fn work, opts ...idem.CallOption) (string, error) {
	ctx := c.ctx
	switch c.key {
	case key("Func"):
		id := func(string) string { return c.key.ID }
		return idem.Func(c.g, c.key.Scope, id, func(context.Context, string) (string, error) { return fn() }, opts...)(ctx, input)
	case key("DoTx"):
		res, err := idem.DoTx(ctx, c.g, c.key, input, func(context.Context, *idem.Tx) (string, error) { return fn() }, opts...)
		return res.Value, err
	case key("WithCommit"):
		opts = append(opts, idem.WithCommit(func(ctx context.Context, end idem.Record) (idem.Record, error) {
			return c.g.Store().Swap(ctx, end.Version, end)
		}))
	}
	res, err := idem.Do(ctx, c.g, c.key, input, func(context.Context, *idem.Attempt) (string, error) { return fn() }, opts...)
	return res.Value, err
}

// runs wants a call to run its function once, which returns value and failure.
func (c caller) runs(input, value string, failure error, opts ...idem.CallOption) {
	c.t.Helper()
	runs := 0
	got, err := c.call(input, func() (string, error) { runs++; return value, failure }, opts...)
	if runs != 1 || got != value || (err == nil) != (failure == nil) {
		c.t.Errorf("%q with input %q = %q, %v after %d runs, want %q, %v after 1", c.key, input, got, err, runs, value, failure)
	}
}

// answers wants a call to return without running its function.
func (c caller) answers(input, want string, wantErr error, opts ...idem.CallOption) {
	c.t.Helper()
	got, err := c.call(input, func() (string, error) { return "a new run", nil }, opts...)
	if got != want || !errors.Is(err, wantErr) {
		c.t.Errorf("%q with input %q = %q, %v, want %q, %v", c.key, input, got, err, want, wantErr)
	}
}

func (c caller) forgets(want error) {
	c.t.Helper()
	if err := c.g.Forget(c.t.Context(), c.key); !errors.Is(err, want) {
		c.t.Errorf("Forget(%q) = %v, want %v", c.key, err, want)
	}
}

// blocked wants nothing to get past the key's attempt, whose input is "a".
func (c caller) blocked(want error) {
	c.t.Helper()
	c.answers("a", "", want, idem.WithForce())
	c.answers("b", "", want, idem.WithForce())
	c.answers("b", "", want, idem.WithRerunOnChange())
	c.answers("a", "", want, idem.WithKeepFailure())
	c.answers("b", "", idem.ErrMismatch, idem.WithKeepFailure())
	c.forgets(want)
}

func rerunOnChange(c caller) {
	onChange := idem.WithRerunOnChange()
	c.runs("a", "1", nil, onChange)
	c.answers("a", "1", nil, onChange)
	c.runs("b", "2", idem.Permanent(errRefused), onChange)
	c.answers("b", "2", idem.ErrFailed, onChange)
	c.runs("a", "3", nil, onChange)
	c.answers("a", "3", nil)
	c.answers("b", "", idem.ErrMismatch)
}

func rerunRestores(c caller) {
	onChange := idem.WithRerunOnChange()
	c.runs("a", "1", nil, onChange, idem.WithRetention(day))
	c.runs("b", "", errRefused, onChange, idem.WithRetention(4*day))
	c.remains(day)
	c.answers("a", "1", nil)
	c.runs("b", "2", idem.Permanent(errRefused), onChange, idem.WithRetention(day))
	c.runs("c", "", errRefused, onChange, idem.WithRetention(4*day), idem.WithSlidingRetention())
	if c.key != key("DoTx") { // which writes nothing after an error
		c.remains(5 * day)
	}
	c.answers("b", "2", idem.ErrFailed)
	c.runs("c", "", errRefused, onChange, idem.WithKeepFailure())
	c.runs("c", "3", nil)
}

// inTurn returns the options of a rerun that waits.
func inTurn(more ...idem.CallOption) []idem.CallOption {
	return append(more, idem.WithRerunOnChange(), idem.WithWait(idem.UntilDeadline))
}

// after returns a caller whose calls begin, but reach the store only when later has returned.
func (c caller) after(later func()) caller {
	c.ctx = context.WithValue(c.ctx, delayKey{}, later)
	return c
}

type delayKey struct{}

// delay is a source of trace ids that implements caller.after.
func delay(ctx context.Context) string {
	if later, ok := ctx.Value(delayKey{}).(func()); ok {
		time.Sleep(10 * time.Millisecond) // so that the store's clock tells the calls apart
		later()
	}
	return ""
}

func rerunOvertaken(c caller) {
	overtakenBy := func(later func()) { c.after(later).answers("old", "", idem.ErrOvertaken, inTurn()...) }
	overtakenBy(func() { c.runs("a", "1", nil, idem.WithRerunOnChange()) })
	overtakenBy(func() { c.answers("a", "1", nil, inTurn()...) })
	overtakenBy(func() { c.runs("b", "2", errRefused, inTurn(idem.WithKeepFailure())...) })
	overtakenBy(func() { c.runs("c", "3", nil, idem.WithForce()) })
	c.after(func() { c.runs("d", "4", nil, inTurn()...) }).answers("d", "4", nil, inTurn()...)
	c.after(func() { c.runs("e", "5", nil, inTurn()...) }).runs("f", "6", nil, inTurn(idem.WithForce())...)
	c.runs("old", "7", nil, inTurn()...)
}

func rerunQueue(c caller) {
	const count = 5
	var mu sync.Mutex
	var ran []int
	var calls sync.WaitGroup
	begun, start := make(chan struct{}), make(chan struct{})
	held := c.after(func() { begun <- struct{}{}; <-start })
	for i := range count {
		calls.Go(func() {
			runs := false
			_, err := held.call(strconv.Itoa(i), func() (string, error) {
				time.Sleep(time.Millisecond) // so that others wait
				mu.Lock()
				defer mu.Unlock()
				runs, ran = true, append(ran, i)
				return "", nil
			}, inTurn()...)
			if runs != (err == nil) || !runs && !errors.Is(err, idem.ErrOvertaken) {
				c.t.Errorf("%q with input %d = %v (ran: %t), want a run or ErrOvertaken", c.key, i, err, runs)
			}
		})
		<-begun
	}
	close(start)
	calls.Wait()
	if !slices.IsSorted(ran) || !slices.Contains(ran, count-1) {
		c.t.Errorf("%q ran the inputs %v, want them in order and up to %d", c.key, ran, count-1)
	}
}

func rerunForced(c caller) {
	c.runs("a", "1", nil, idem.WithForce())
	c.answers("a", "1", nil)
	c.runs("a", "2", idem.Permanent(errRefused), idem.WithForce())
	c.runs("b", "3", nil, idem.WithForce())
	c.answers("b", "3", nil)
}

func rerunCrowd(c caller) {
	var inside atomic.Int64
	together(4, func(int) {
		runs := 0
		_, err := c.call("a", func() (string, error) {
			defer inside.Add(-1)
			if runs++; inside.Add(1) > 1 {
				c.t.Errorf("%q: two forced calls run concurrently", c.key)
			}
			return "", nil
		}, idem.WithForce(), idem.WithWait(idem.UntilDeadline))
		if err != nil || runs != 1 {
			c.t.Errorf("%q, forced = %v after %d runs, want nil after 1", c.key, err, runs)
		}
	})
}

func rerunKeptFailure(c caller) {
	c.runs("a", "1", errRefused, idem.WithKeepFailure())
	c.runs("b", "2", errRefused, idem.WithKeepFailure())
	rec, err := c.g.Store().Get(c.t.Context(), c.key)
	if err != nil || rec.State != idem.Interrupted || !rec.Resume || rec.Attempt != 1 || rec.Error != errRefused.Error() || string(rec.Value) != `"2"` {
		c.t.Errorf("Get(%q) = %+v, %v, want the second failure and its value, as attempt 1 with Resume", c.key, rec, err)
	}
	c.answers("a", "", idem.ErrMismatch)
	c.runs("b", "3", nil)
	c.answers("b", "3", nil, idem.WithKeepFailure())
}

func rerunForgotten(c caller) {
	c.forgets(nil)
	c.runs("a", "1", nil)
	c.answers("a", "1", nil)
	c.forgets(nil)
	c.runs("b", "2", idem.Permanent(errRefused))
	c.forgets(nil)
	c.runs("c", "3", errRefused, idem.WithKeepFailure())
	c.forgets(nil)
	c.runs("d", "4", idem.Unknown(errRefused), idem.WithRecovery(idem.Rerun()))
	c.forgets(nil)
	c.runs("e", "5", nil)
}

func rerunRunning(c caller) {
	c.runs("a", "1", nil)
	if _, err := c.call("a", func() (string, error) { c.blocked(idem.ErrInProgress); return "2", nil }, idem.WithForce()); err != nil {
		c.t.Errorf("%q, forced = %v, want nil", c.key, err)
	}
	c.answers("a", "2", nil)
}

func rerunUnresolved(c caller) {
	c.runs("a", "", idem.Unknown(errRefused))
	c.blocked(idem.ErrInterrupted)
	c.runs("b", "1", nil, idem.WithRerunOnChange(), idem.WithRecovery(idem.Rerun()))
	c.answers("b", "1", nil)
}
