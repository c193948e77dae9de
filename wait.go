package idem

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"
)

const (
	// signalledPoll is how often a waiter looks at the key although the store
	// signals changes: an owner outside this process dies without a signal.
	signalledPoll = time.Second
	firstPoll     = 5 * time.Millisecond
	slowestPoll   = 500 * time.Millisecond
)

// await waits until the attempt that holds the key has ended and returns the
// record found then, which is zero if it released the key. When the time to
// wait is over it returns *InProgressError.
func (g *Guard) await(ctx context.Context, c *call, rec *Record) (Record, error) {
	if c.wait == 0 {
		return *rec, g.inProgress(ctx, c, rec, nil)
	}
	if c.began.IsZero() {
		c.began = time.Now()
	}
	current, ended, err := g.awaitEnd(ctx, c, rec)
	c.waited = time.Since(c.began)
	if !ended {
		return current, g.inProgress(ctx, c, &current, err)
	}
	return orZero(current, err)
}

// awaitEnd returns what is under the key when the attempt has ended. If it has not, when
// the time to wait is over or ctx has ended, the error is that of ctx.
func (g *Guard) awaitEnd(ctx context.Context, c *call, rec *Record) (current Record, ended bool, err error) {
	limit := time.After(c.wait - time.Since(c.began))
	changed, stop := g.watch(c.key)
	defer func() { stop() }()
	closing, closed := g.gate.idle, false // until then an attempt of this guard may deliver the result
	if c.isLock() {
		closing = g.gate.stopping // there is no result, and a closed guard cannot take the key
	}
	for poll := firstPoll; ; poll = min(2*poll, slowestPoll) {
		current, err := g.store.Get(ctx, c.key) // after watch, so that no change is missed
		if err != nil && ctx.Err() != nil {
			return *rec, false, ctx.Err()
		}
		if err != nil || current.Owner != rec.Owner || !Running(g.store, current) {
			return current, true, err
		}
		if closed {
			return current, false, ErrClosed
		}
		select {
		case <-closing:
			closed = true // after one more read
		case <-changed:
			stop()
			changed, stop = g.watch(c.key)
		case <-time.After(g.pollAfter(poll, &current)):
		case <-limit:
			return current, false, nil
		case <-ctx.Done():
			return current, false, ctx.Err()
		}
	}
}

// watch is a channel that never fires where the store cannot signal.
func (g *Guard) watch(key Key) (<-chan struct{}, func()) {
	if g.waiter == nil {
		return nil, func() {}
	}
	return g.waiter.Watch(key)
}

// pollAfter is when to look again if nothing is signalled: no later than the
// end of the lease, and with jitter so that waiters of several processes spread.
func (g *Guard) pollAfter(poll time.Duration, rec *Record) time.Duration {
	if g.waiter != nil {
		poll = signalledPoll
	} else {
		poll += rand.N(poll / 2)
	}
	if left := rec.LeaseUntil.Sub(g.now()); left > 0 { // else the clock was set forward, see clock.LeaseRuns
		poll = min(poll, left)
	}
	return max(time.Millisecond, poll)
}

// inProgress returns the error of a call that meets a running attempt and does not wait for
// it, or no longer. cause is what has ended the waiting early, or nil.
func (g *Guard) inProgress(ctx context.Context, c *call, rec *Record, cause error) error {
	var err error = &InProgressError{Record: *rec, RetryAfter: g.retryAfter(rec)}
	if cause != nil {
		err = fmt.Errorf("%w: waiting ended: %w", err, cause)
	}
	g.emitAnswer(ctx, rec, c.event(EventInProgress, rec, err))
	return err
}

// retryAfter guesses that an attempt needs about as long again as it has taken
// so far, which needs no history and errs on neither side for long.
func (g *Guard) retryAfter(rec *Record) time.Duration {
	elapsed := g.now().Sub(rec.StartedAt).Round(time.Second)
	return min(max(elapsed, time.Second), 30*time.Second)
}
