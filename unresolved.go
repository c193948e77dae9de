package idem

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/idembolt/idem/internal/convention/expiry"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/convention/period"
)

// expiry returns how long the record is kept, with and without the floor for unresolved records.
func (r *Record) expiry() expiry.Term {
	if !r.unfinished() {
		return expiry.Plain(r.ExpiresAt)
	}
	return expiry.Read(r.ErrorNames, r.UpdatedAt, r.ExpiresAt)
}

// setExpiry is the inverse of expiry. It must follow any change of UpdatedAt or State.
func (r *Record) setExpiry(e expiry.Term) {
	r.ExpiresAt = e.At
	if r.unfinished() {
		r.ErrorNames = e.Names(r.UpdatedAt)
	}
}

// retain keeps the record, and the outcome that may end it, at least until the given time.
func (r *Record) retain(until time.Time) {
	if e := r.expiry(); e.Retain(until) {
		r.setExpiry(e)
	}
}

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

// raise reports whether it had to move the record's expiry up to the floor.
func (r *Record) raise(from time.Time, retention time.Duration) bool {
	e := r.expiry()
	if !e.Raise(from, retention) || r.inCalendarPeriod() {
		return false
	}
	r.setExpiry(e)
	return true
}

// inCalendarPeriod reports whether idemctl has added an hour, a day, a week or a month to the key.
// Its retention covers that period, and no call uses the key afterwards.
func (r *Record) inCalendarPeriod() bool {
	if r.BuiltinKind() != kind.Run || !strings.Contains(r.Key.String(), "@") {
		return false
	}
	name, end := period.OfKey(r.Key.Scope, r.Key.ID)
	return !end.IsZero() || strings.Contains(name, "@+") || strings.Contains(name, "@-") // a zone without a name
}

// outlastCall renews the floor of an unfinished record that has blocked a call, and updates rec.
// The answer does not depend on the write.
func (g *Guard) outlastCall(ctx context.Context, c *call, rec *Record) {
	now := g.now()
	raise := func(next *Record) bool {
		return next.Owner == rec.Owner && next.unfinished() && !next.released() && next.raise(now, c.retention())
	}
	if probe := *rec; c.isLock() || !kind.IsKey(rec.BuiltinKind()) || !raise(&probe) {
		return
	}
	current, err := amend(ctx, g.store, *rec, c.rules.RecordOnly, raise)
	if err != nil {
		_ = g.storeError(ctx, c, "update", fmt.Errorf("keep the unresolved record: %w", err))
	}
	if current.Owner == rec.Owner && current.State == rec.State && current.Resume == rec.Resume {
		*rec = current
	}
}
