package idem

import (
	"context"
	"errors"
	"fmt"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/idembolt/idem/internal/core/retry"
	"github.com/idembolt/idem/internal/platform/proc"
)

// lease keeps a claimed record alive while its function runs. It renews at a
// third of the lease's length by a timer, so a run that is shorter costs no
// goroutine and no write. As a rule it costs no timer either: see gate.track.
//
// An owner that runs but cannot renew gives up before others may take over. One that has stalled is too late for that, so it asks
// the store first. Whoever takes over, resolves, purges or expires a key changes its record, which makes that renewal a conflict.
// The same applies to one that outlasts a backup of its file: see retry.Wait.Renewal.
type lease struct {
	attempt *Attempt
	terms   leaseTerms

	values  context.Context // the function's, for the store
	writing ending          // ended by stop, which must not wait for a renewal that waits for a lock

	mu    sync.Mutex  // held during a renewal: stop waits for it
	rec   *Record     // as last written; replaced, never changed, because it begins as the attempt's
	until time.Time   // by this process's clock: when to give up, see giveUpAt
	timer *time.Timer // nil until schedule or the first step
	due   time.Time   // when the lease is next at work, unless the process stalls
	late  bool        // until was extended after a stall, and no renewal has been in time since
	ended bool
	lost  error

	trusted atomic.Int64 // for how long after the claim was sent the work may start a step without waiting for a renewal
	expires atomic.Int64 // how long after it others may take the key over

	forgetOwner func() bool               // ends the watch over the owner, see OwnerContext; may be nil
	ownerLoss   atomic.Pointer[ownerLoss] // set before the work is cancelled, which may then reach stop first
}

// ownerLoss is why the owner's session has ended, and when others may take its key over.
type ownerLoss struct {
	err      error
	takeover time.Time
}

// leaseTerms are the length of a lease, and how long its call keeps a record.
type leaseTerms struct {
	length, lifetime, retention time.Duration
	inPeriod                    bool
}

func (c *callTerms) leaseTerms() leaseTerms {
	return leaseTerms{length: c.policy.Lease, lifetime: c.lifetime(), retention: c.retention(), inPeriod: c.inPeriod}
}

// start begins the lease of an attempt whose function has the context ctx, and returns when its
// first renewal is due. The caller must see that schedule is called by then. The lease ends the
// attempt's contexts with ErrLeaseLost when the key is taken over or cannot be renewed in time.
func (l *lease) start(ctx context.Context, a *Attempt) (due time.Time) {
	l.attempt, l.terms = a, a.call.leaseTerms()
	l.values, l.rec = ctx, &a.rec
	due = l.renewed(a.sent)
	l.due = due
	l.awake()
	if o, ok := l.attempt.guard.store.(OwnerContext); ok {
		owner := o.OwnerContext(proc.OfOwner(l.rec.Owner))
		l.forgetOwner = context.AfterFunc(owner, func() { l.loseOwner(context.Cause(owner)) })
	}
	return due
}

// schedule gives the lease its timer. It never waits: whoever holds l.mu has no need of it.
func (l *lease) schedule() {
	if l.mu.TryLock() {
		defer l.mu.Unlock()
		l.needTimer()
	}
}

// needTimer is schedule for the holder of l.mu. It leaves l.due as it is, because a process that
// has stalled since the start must still notice that.
func (l *lease) needTimer() {
	if l.timer == nil && !l.ended && l.lost == nil {
		l.timer = time.AfterFunc(time.Until(l.due), l.renew)
	}
}

// renewed notes that the store has accepted a lease that began at sent, and returns when to renew it.
func (l *lease) renewed(sent time.Time) (due time.Time) {
	l.until = giveUpAt(sent, l.terms.length)
	l.late = l.late && !time.Now().Before(l.until)
	l.trusted.Store(int64(l.until.Sub(l.attempt.sent)))
	l.expires.Store(int64(sent.Sub(l.attempt.sent) + l.terms.length))
	return sent.Add(l.terms.length / 3)
}

// expiry is when the last confirmed lease ends, by this process's clock.
func (l *lease) expiry() time.Time { return l.attempt.sent.Add(time.Duration(l.expires.Load())) }

func (l *lease) renewAt(t time.Time) {
	l.due = t
	l.awake()
	l.timer.Reset(time.Until(t))
}

// awake keeps the time spent waiting for the store from counting as a stall. That wait ends at l.until.
func (l *lease) awake() {
	now := time.Now()
	if now.After(l.until) {
		now = l.until
	}
	if now.After(l.due) {
		l.due = now
	}
}

// allowForStall leaves time for a renewal if the process has stalled, and reports whether it did. It does so once, or a store that
// always answers late would keep the work running without a lease.
func (l *lease) allowForStall() bool {
	now := time.Now()
	until := now.Add(confirmTime(l.terms.length))
	if l.late || now.Sub(l.due) < l.terms.length/12 || !until.After(l.until) {
		return false
	}
	l.until, l.late = until, true
	return true
}

// confirmTime is how long the store may take to confirm that a stalled owner still has its key.
func confirmTime(lease time.Duration) time.Duration { return min(lease/3, 5*time.Second) }

// awaitConfirmation returns immediately, except after a stall: it then waits until the lease is renewed or lost, or ctx ends.
func (l *lease) awaitConfirmation(ctx context.Context) {
	for time.Since(l.attempt.sent) >= time.Duration(l.trusted.Load()) {
		if !retry.Sleep(ctx, firstPoll) {
			return
		}
	}
}

// renewLateClaim renews a claim that was acknowledged too late to use. If the store confirms that,
// it replaces rec. It returns when the claim that now stands was sent.
func (g *Guard) renewLateClaim(ctx context.Context, terms leaseTerms, rec *Record, sent time.Time) time.Time {
	if time.Until(giveUpAt(sent, terms.length)) > 0 {
		return sent
	}
	again := time.Now()
	if o, ok := g.store.(OwnerContext); ok && o.OwnerContext(proc.OfOwner(rec.Owner)).Err() != nil {
		return sent
	}
	renewing, cancel := g.writes.Renewal(ctx, again.Add(confirmTime(terms.length)))
	defer cancel()
	renewed, err := g.store.Swap(renewing, rec.Version, g.leased(*rec, terms))
	if errors.Is(err, ErrConflict) && renewed.Owner == rec.Owner && renewed.State == Processing { // see leaveToPerson
		renewed, err = g.store.Swap(renewing, renewed.Version, g.leased(*rec, terms))
	}
	if err != nil {
		return sent
	}
	*rec = renewed
	if g.writes.Held() { // another holder may have delayed the renewal too
		return g.renewLateClaim(ctx, terms, rec, again)
	}
	return again
}

// leased returns rec with a lease that begins now.
func (g *Guard) leased(rec Record, terms leaseTerms) Record {
	now := g.now()
	rec.UpdatedAt, rec.LeaseUntil = now, now.Add(terms.length)
	rec.ExpiresAt, rec.Floor = rec.LeaseUntil.Add(terms.lifetime), Floor{}
	terms.applyFloor(&rec, rec.LeaseUntil)
	return rec
}

// giveUpAt is when an attempt whose last renewal was sent at the given time must
// stop: a twelfth of the lease before others may take over, so that the function
// has heard of it by then.
func giveUpAt(sent time.Time, lease time.Duration) time.Time { return sent.Add(lease - lease/12) }

// stop ends the renewing, waits for one under way, and returns the record as
// last written and why the lease was lost, if it was.
func (l *lease) stop() (Record, error) {
	l.writing.end(nil)
	if l.forgetOwner != nil {
		l.forgetOwner()
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if loss := l.ownerLoss.Load(); loss != nil {
		l.lose(loss.err, loss.takeover)
	}
	l.ended = true
	l.trusted.Store(math.MaxInt64)
	if l.timer != nil {
		l.timer.Stop()
	}
	return *l.rec, l.lost
}

func (l *lease) renew() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.ended || l.lost != nil {
		return
	}
	rec, err := l.swap(*l.rec)
	switch {
	case err == nil:
	case errors.Is(err, ErrConflict) && rec.Owner == l.rec.Owner && rec.State == Processing:
		l.rec = &rec // an earlier renewal was written although it reported an error
		l.renewAt(time.Now())
	case errors.Is(err, ErrConflict):
		l.lose(leaseLost(rec), time.Now())
	case errors.Is(err, ErrClosed), errors.Is(err, ErrPoisoned): // which do not pass
		l.lose(fmt.Errorf("%w: it could not be renewed: %w", ErrLeaseLost, err), l.expiry())
	case !time.Now().Before(l.until):
		l.lose(fmt.Errorf("%w: it could not be renewed in time: %w", ErrLeaseLost, err), l.expiry())
	default: // the store may come back before the lease is over
		l.renewAt(time.Now().Add(min(l.terms.length/12, time.Until(l.until))))
	}
}

// leaseLost is the error of an attempt that found current in place of its own
// record.
func leaseLost(current Record) error {
	if current.Version == 0 {
		return fmt.Errorf("%w: its record was removed", ErrLeaseLost)
	}
	return fmt.Errorf("%w: another attempt took the key over", ErrLeaseLost)
}

// loseOwner ends the attempt of an owner whose session has ended. Unless the cause tells when others may take over, they already may.
func (l *lease) loseOwner(cause error) {
	takeover := time.Now()
	if session := interface{ Takeover() time.Time }(nil); errors.As(cause, &session) {
		takeover = session.Takeover()
	}
	if expiry := l.expiry(); expiry.Before(takeover) {
		takeover = expiry
	}
	err := fmt.Errorf("%w: others may consider this process dead: %w", ErrLeaseLost, cause)
	l.ownerLoss.Store(&ownerLoss{err, takeover})
	l.stopWork(err, takeover) // before waiting for a renewal under way, which may hang for the same reason
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.ended {
		l.lose(err, takeover)
	}
}

func (l *lease) stopWork(err error, takeover time.Time) {
	l.attempt.ending.end(err)
	if losing := l.attempt.rules.losing; losing != nil {
		losing(takeover)
	}
}

// watchRenewal ends the attempt if a server's store overruns the deadline of a renewal, as it does to learn the outcome of a write.
// That can take longer than a short lease leaves. A timer that fires after the lease means a stall, which allowForStall handles.
func (l *lease) watchRenewal() (stop func()) {
	expiry, stopped := l.expiry(), make(chan bool, 1)
	timer := time.AfterFunc(time.Until(l.until)+l.terms.length/48, func() {
		inTime := time.Now().Before(expiry)
		if inTime {
			l.stopWork(errRenewalOverdue, expiry)
		}
		stopped <- inTime
	})
	return func() {
		if !timer.Stop() && <-stopped {
			l.lose(errRenewalOverdue, expiry)
		}
	}
}

var errRenewalOverdue = fmt.Errorf("%w: it could not be renewed in time: the server has not answered", ErrLeaseLost)

// lose ends the attempt. The first reason counts.
func (l *lease) lose(err error, takeover time.Time) {
	if l.lost != nil {
		return
	}
	l.lost = err
	l.attempt.guard.emit(Event{
		Kind: EventLeaseLost, Key: l.rec.Key, Version: l.rec.Version, Attempt: l.rec.Attempt,
		TraceID: l.rec.TraceID, RecordKind: l.rec.Kind, Err: err,
	})
	l.stopWork(err, takeover)
	l.trusted.Store(math.MaxInt64)
}

// saveSteps stores the finished steps, renews the lease with them, and retries during an outage.
func (l *lease) saveSteps(steps []StepResult) error {
	ctx, cancel := l.attempt.guard.recording()
	defer cancel()
	for backoff := l.attempt.guard.backoff(); ; {
		if err := l.writeSteps(steps); errors.Is(err, ErrLeaseLost) || !backoff.Again(ctx, err) {
			return err
		}
	}
}

// writeSteps is one try of saveSteps. It continues after a conflict with an earlier write that was applied although it failed.
func (l *lease) writeSteps(steps []StepResult) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.needTimer()
	switch {
	case l.lost != nil:
		l.rec = l.withSteps(steps) // the attempt's end stores them, unless the key is taken over first
		return l.lost
	case l.ended:
		return fmt.Errorf("%w: the attempt has ended", ErrLeaseLost)
	}
	for {
		next := l.withSteps(steps)
		rec, err := l.swap(*next)
		if errors.Is(err, context.DeadlineExceeded) {
			l.rec = next // the lease has ended the wait, but the attempt's end can wait longer
		}
		if !errors.Is(err, ErrConflict) || rec.Owner != l.rec.Owner || rec.State != Processing {
			return err
		}
		l.rec = &rec
	}
}

// withSteps returns a copy of the record that has the given steps.
func (l *lease) withSteps(steps []StepResult) *Record {
	next := *l.rec
	next.Steps = steps
	return &next
}

// swap writes the record with a lease that begins now.
func (l *lease) swap(next Record) (Record, error) {
	l.allowForStall()
	sent := time.Now()
	ctx, cancel := l.attempt.guard.writes.Renewal(context.WithoutCancel(l.values), l.until)
	defer cancel()
	if l.attempt.guard.onServer {
		defer l.watchRenewal()()
	}
	rec, err := l.attempt.guard.store.Swap(l.writing.context(ctx), l.rec.Version, l.attempt.guard.leased(next, l.terms))
	if err != nil {
		l.awake()
		if l.allowForStall() { // during the write
			return l.swap(next)
		}
		return rec, err
	}
	l.rec = &rec
	l.renewAt(l.renewed(sent))
	return rec, nil
}
