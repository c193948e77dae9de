package idem

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"time"

	"github.com/idembolt/idem/internal/convention/period"
	"github.com/idembolt/idem/internal/core/rules"
)

// errOtherZone ends a try whose period has been taken under the key of another zone.
var errOtherZone = &rules.Refusal{Err: errors.New("the period has begun in another time zone")}

// turn keeps a call apart from the runs of its job in other periods and zones.
type turn struct {
	*rules.Turn
	guard *Guard
	call  *call
}

// beginInTurn is begin for a call that may have a calendar period. It leaves the key that the call
// has adopted in c.
func (g *Guard) beginInTurn(ctx context.Context, c *call, rec *Record) (*Attempt, error) {
	if c.rules.Turn == nil || !c.rules.Turn.Calendar() {
		return g.begin(ctx, c, rec)
	}
	periodic := *c // c would otherwise escape to the heap in every call
	a, err := turn{c.rules.Turn, g, &periodic}.begin(ctx, rec)
	c.callTerms = periodic.callTerms
	return a, err
}

// begin repeats Guard.begin until no other period of the job is running.
func (t turn) begin(ctx context.Context, rec *Record) (*Attempt, error) {
	g, c := t.guard, t.call
	if next := c.rules.Admit; !t.Marks {
		c.rules.Admit = func(ctx context.Context) error {
			if err := t.admit(ctx); err != nil || next == nil {
				return err
			}
			return next(ctx)
		}
	}
	c.began = time.Now()
	for {
		if err := t.adoptKey(ctx); err != nil {
			*rec = Record{}
			return nil, g.claimError(ctx, c, err)
		}
		a, err := g.begin(ctx, c, rec)
		other, busy := errors.AsType[*InProgressError](err)
		switch {
		case errors.Is(err, errOtherZone):
		case !busy || other.Record.Key == c.key:
			return a, err
		default:
			if err := t.await(ctx, other); err != nil {
				*rec = other.Record
				return nil, err
			}
		}
	}
}

// await waits for the run of another period. It checks again even if the call may not wait: if two
// calls yielded to each other, the last to withdraw must run.
func (t turn) await(ctx context.Context, other *InProgressError) error {
	for ctx.Err() != nil || errors.Is(t.excludeOtherPeriods(ctx), ErrInProgress) {
		left := time.Until(t.End)
		if t.Limited {
			left = min(left, t.call.wait-time.Since(t.call.began))
		}
		switch {
		case t.WaitedForPeriod && t.Ended():
			return t.tooLate(period.ErrEnded)
		case ctx.Err() != nil:
			return fmt.Errorf("%w: waiting ended: %w", other, ctx.Err())
		case left <= 0:
			return other
		case !t.WaitedForPeriod && t.Waiting != nil:
			t.Waiting(other.Record.Key.String(), left)
		}
		t.WaitedForPeriod = true
		period.Pause(ctx, left)
	}
	return nil
}

// admit returns an error if the work may not start now. A call that did not wait keeps the period
// in which it started, so that one at the last moment is not lost.
func (t turn) admit(ctx context.Context) error {
	if t.WaitedForKey = t.WaitedForKey || t.call.waited > 0; t.WaitedForKey && t.Ended() {
		return t.tooLate(rules.ErrOutwaited)
	}
	err := t.excludeOtherPeriods(ctx)
	if err == nil {
		err = t.excludeOtherZones(ctx) // second, or a run could finish unseen between the two
	}
	if t.WaitedForPeriod && t.Ended() {
		return t.tooLate(period.ErrEnded)
	}
	return err
}

// tooLate is the error of a call whose period has ended while it waited.
func (t turn) tooLate(cause error) error {
	return fmt.Errorf("%w: %w", &InProgressError{Record: Record{Key: t.call.key}, RetryAfter: time.Second}, cause)
}

// periods yields the records whose ids begin like those of the job's periods.
func (t turn) periods(ctx context.Context) iter.Seq2[Record, error] {
	prefix := Key{Scope: t.call.key.Scope, ID: period.ID(t.Job, "")}
	return t.guard.store.Scan(ctx, Query{Prefix: prefix.String(), OmitValues: true})
}

// active reports whether the owner of a record may still be at work.
func (t turn) active(rec *Record) bool {
	return rec.State == Processing && (Running(t.guard.store, *rec) || period.Suspended(rec.Owner))
}

// excludeOtherPeriods returns an *InProgressError if the job is running under the key of another period.
func (t turn) excludeOtherPeriods(ctx context.Context) error {
	own := t.call.key
	for rec, err := range t.periods(ctx) {
		if err != nil && rec.Key == (Key{}) {
			return err
		}
		if err == nil && rec.Kind == t.call.kind && rec.Key != own && t.active(&rec) && t.SameJob(own.ID, rec.Key.ID) {
			return &InProgressError{Record: rec, RetryAfter: t.guard.retryAfter(&rec)}
		}
	}
	return nil
}

// progress is how far a period has come under one key.
type progress int

const (
	periodUnused progress = iota
	periodRetryable
	periodRunning
	periodDecided // completed, failed permanently, interrupted or unreadable
)

func (t turn) progressOf(rec *Record) progress {
	switch {
	case t.active(rec):
		return periodRunning
	case rec.Resume:
		return periodRetryable
	}
	return periodDecided
}

// furthestKey returns the key under which the period has come furthest, in any zone that counts.
// Among equals, it prefers that of the call.
func (t turn) furthestKey(ctx context.Context) (Key, error) {
	own := t.call.key
	if !t.AnyZone {
		return own, nil
	}
	key, furthest := own, periodUnused
	for rec, err := range t.periods(ctx) {
		if err != nil && rec.Key == (Key{}) {
			return own, err
		}
		if !t.SamePeriod(own.ID, rec.Key.ID) {
			continue
		}
		if p := t.progressOf(&rec); p > furthest || p == furthest && rec.Key == own {
			key, furthest = rec.Key, p
		}
	}
	return key, nil
}

// adoptKey makes the call use the key that its period already has.
func (t turn) adoptKey(ctx context.Context) (err error) {
	t.call.replacesOutcome = false
	if t.call.key, err = t.furthestKey(ctx); t.Adopted != nil {
		t.Adopted(t.call.key.ID)
	}
	return err
}

// excludeOtherZones returns errOtherZone if another key has come further since adoptKey. It does
// not judge a call that replaces an outcome, whose own claim hides how far its key had come. Two
// claims at the same time are left to excludeOtherPeriods.
func (t turn) excludeOtherZones(ctx context.Context) error {
	if t.call.replacesOutcome {
		return nil
	}
	key, err := t.furthestKey(ctx)
	if err == nil && key != t.call.key {
		return errOtherZone
	}
	return err
}
