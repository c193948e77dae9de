package idem

import (
	"context"
	"fmt"
	"time"

	"github.com/idembolt/idem/internal/convention/expiry"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/convention/period"
)

// Floor describes an unresolved record that is kept beyond its retention, so that the outcome that
// ends the record gets the ordinary retention. It is zero in other records. Stores keep it as it
// is, and programs read it through Record.OrdinaryExpiry.
type Floor struct {
	// Surplus is how far ExpiresAt is beyond the ordinary expiry.
	Surplus time.Duration
	// Retention is that of the record's key.
	Retention time.Duration
	// BoundHours limits the floor to records that expire fewer than so many hours after UpdatedAt.
	// A program that sets a later ExpiresAt thereby makes all of it ordinary.
	BoundHours int64
}

// OrdinaryExpiry returns when the record would expire if it were not kept for being unresolved.
// That time may have passed. For a finished record, it is ExpiresAt.
func (r *Record) OrdinaryExpiry() time.Time {
	if !r.unfinished() || r.hoursKept() >= r.Floor.BoundHours {
		return r.ExpiresAt
	}
	return r.ExpiresAt.Add(-r.Floor.Surplus)
}

// SetOrdinaryExpiry gives the outcome of an unfinished record an expiry before ExpiresAt, which it
// does not change. If that has passed when an operator resolves the key, the outcome is kept for the
// given retention. Call it after any change of State, UpdatedAt or ExpiresAt.
func (r *Record) SetOrdinaryExpiry(at time.Time, retention time.Duration) {
	const leewayHours = 2 // lets the record move to a store that has another clock
	r.Floor = Floor{}
	if r.unfinished() && at.Before(r.ExpiresAt) {
		r.Floor = Floor{Surplus: r.ExpiresAt.Sub(at), Retention: retention, BoundHours: r.hoursKept() + leewayHours}
	}
}

func (r *Record) hoursKept() int64 { return (r.ExpiresAt.Unix() - r.UpdatedAt.Unix()) / (60 * 60) }

// Retain keeps the record, and the outcome that may end it, at least until the given time. It
// reports whether it changed the record, which the caller must then store.
func (r *Record) Retain(until time.Time) bool {
	if !until.After(r.OrdinaryExpiry()) {
		return false
	}
	if until.After(r.ExpiresAt) {
		r.ExpiresAt = until
	}
	r.SetOrdinaryExpiry(until, r.Floor.Retention)
	return true
}

// raised reports whether the record is kept beyond its ordinary expiry.
func (r *Record) raised() bool { return r.OrdinaryExpiry().Before(r.ExpiresAt) }

// awaitsOutcome reports whether a call after the record's expiry could repeat work that was done.
func (r *Record) awaitsOutcome() bool {
	return r.Unresolved() || r.unfinished() && len(r.Steps) > 0
}

// applyFloor raises the expiry of a record that awaits its outcome, counting from the given time.
func (r *Record) applyFloor(from time.Time, retention time.Duration) {
	if r.awaitsOutcome() {
		r.raise(from, retention)
	}
}

// applyFloor is Record.applyFloor, unless WithOncePer has added a calendar period to the key. Only
// the call knows that, because a program may spell such a key itself, and use it again.
func (t leaseTerms) applyFloor(rec *Record, from time.Time) {
	if !t.inPeriod {
		rec.applyFloor(from, t.retention)
	}
}

// raise reports whether it had to move the record's expiry up to the floor.
func (r *Record) raise(from time.Time, retention time.Duration) bool {
	due := expiry.BelowFloor(r.ExpiresAt, from) && !r.inCalendarPeriod()
	if due {
		r.setFloor(from, retention)
	}
	return due
}

// setFloor moves the record's expiry to the floor. It notes the retention unless the record has one.
func (r *Record) setFloor(from time.Time, retention time.Duration) {
	ordinary := r.OrdinaryExpiry()
	if r.raised() {
		retention = r.Floor.Retention
	}
	r.ExpiresAt = from.Add(expiry.FloorLifetime)
	r.SetOrdinaryExpiry(ordinary, retention)
}

// inCalendarPeriod reports whether idemctl has added a calendar period to the key. Its retention
// covers that period, and no call uses the key afterwards. For the key of a function, see
// leaseTerms.applyFloor.
func (r *Record) inCalendarPeriod() bool {
	return r.BuiltinKind() == kind.Run && period.InCalendar(r.Key.Scope, r.Key.ID)
}

// outlastCall renews the floor of an unfinished record that has blocked a call, and updates rec.
// The answer does not depend on the write.
func (g *Guard) outlastCall(ctx context.Context, c *call, rec *Record) {
	now := g.now()
	raise := func(next *Record) bool {
		return next.Owner == rec.Owner && next.unfinished() && !next.released() && next.raise(now, c.retention())
	}
	if probe := *rec; c.inPeriod || c.isLock() || !kind.IsKey(rec.BuiltinKind()) || !raise(&probe) {
		return
	}
	current, err := amend(ctx, g.store, *rec, c.rules.Retention.RecordOnly, raise)
	if err != nil {
		_ = g.storeError(ctx, &c.callTerms, "update", fmt.Errorf("keep the unresolved record: %w", err))
	}
	if current.Owner == rec.Owner && current.State == rec.State && current.Resume == rec.Resume {
		*rec = current
	}
}
