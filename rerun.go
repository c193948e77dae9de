package idem

import (
	"context"
	"fmt"
	"time"

	"github.com/idembolt/idem/internal/convention/expiry"
)

// This file has what keeps WithRerunOnChange from losing a result or the newest input.

// wakeTime is how long a waiting call may take to notice that an attempt has ended.
const wakeTime = 2 * signalledPoll

// arrival returns the store's time at which the call began, or zero if it cannot replace a result.
func (g *Guard) arrival(c *call) time.Time {
	switch {
	case !c.rerunOnChange && !c.force:
		return time.Time{}
	case c.rules.Began.IsZero():
		return g.now()
	}
	return g.now().Add(-time.Since(c.rules.Began)).Truncate(time.Microsecond)
}

// queues reports whether the call takes turns with others that have different inputs.
func (c *call) queues() bool {
	return c.rerunOnChange && !c.force && (c.wait > 0 || c.rules.Turn != nil && c.rules.Turn.WaitedForPeriod)
}

// precedes reports whether the call arrived before the one that rec stands for. An arrival in the
// future does not count, or a clock that was set back would block every change.
func (g *Guard) precedes(c *call, rec *Record) bool {
	return c.arrived.Before(rec.ArrivedAt) && !rec.ArrivedAt.After(g.now())
}

// overtaken returns the error of a waiting call whose input would replace a newer one, or nil.
func (g *Guard) overtaken(ctx context.Context, c *call, rec *Record) error {
	if !c.queues() || !g.precedes(c, rec) || !c.sharesKind(rec) {
		return nil
	}
	fp := c.fingerprintFor(g.secret, rec)
	if rec.Fingerprint.Equal(fp) || !c.rerunsFor(rec) {
		return nil
	}
	err := fmt.Errorf("%w: %w", ErrOvertaken, &MismatchError{Record: *rec, Parts: rec.Fingerprint.Diff(fp)})
	g.emitAnswer(ctx, rec, c.event(EventInProgress, rec, err)) // a mismatch would report a misused key
	return err
}

// confirms reports whether a call that rec answers must store its arrival there. Otherwise an older
// call that is still waiting would replace the input. Later replays write nothing.
func (c *call) confirms(rec *Record) bool {
	return c.queues() && rec.State.Finished() && c.arrived.After(rec.ArrivedAt) &&
		(c.waited > 0 || c.arrived.Before(rec.UpdatedAt.Add(wakeTime)))
}

// restorable returns the record that a rerun on change has replaced, or nil for another attempt.
func (a *Attempt) restorable() *Record {
	if !a.call.rerunOnChange || a.call.force || a.previous == nil || !a.previous.State.Finished() {
		return nil
	}
	return a.previous
}

// restored returns the record that takes the place of a released claim, or nil if none does.
func (a *Attempt) restored() *Record {
	now, replaced := a.guard.now(), a.restorable()
	if a.paused {
		replaced = a.previous
	}
	if replaced == nil || replaced.Expired(now) {
		return nil
	}
	restored := *replaced
	if a.call.renews(&restored, now) {
		until, _ := expiry.Renewal(restored.OrdinaryExpiry(), now, a.call.policy.Retention)
		restored.Retain(until)
	}
	return &restored
}

// release frees the key of an attempt that did nothing. It restores the record that the attempt has
// replaced, and otherwise deletes the claim.
func (a *Attempt) release(ctx context.Context, version uint64) error {
	restored := a.restored()
	if restored == nil {
		return a.guard.store.Delete(ctx, a.rec.Key, version)
	}
	_, err := a.guard.store.Swap(ctx, version, *restored)
	return err
}
