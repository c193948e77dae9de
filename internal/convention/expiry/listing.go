package expiry

import (
	"encoding/json"
	"time"
)

// This file bounds the time at which a batch last listed an item. The item's record does not show
// that time, because a renewal is rare and moves only the expiry, and some calls renew nothing.
//
// The mark is a field in the value of the scope's each.command record. It is a stored format,
// described in docs/format.md.

const (
	// ListingSpan is how long a call may continue listing items before it must update the mark again.
	ListingSpan = 30 * time.Minute
	// leastAhead is how far an updated mark reaches into the future at least.
	leastAhead = 2 * ListingSpan
)

// Listing describes the calls that have listed existing items of a scope. The zero Listing describes none.
type Listing struct {
	// Since is the time of the first call that has renewed its items, and none is later than Until.
	Since time.Time `json:"since,omitzero"`
	Until time.Time `json:"until,omitzero"`
	// Retention is the shortest for which one of them has kept the items.
	Retention time.Duration `json:"retention_ns,omitzero"`
	// AnyUntil is later than all other calls. They leave no trace in their items, so they may have
	// listed any.
	AnyUntil time.Time `json:"any_until,omitzero"`
}

// ListingOf returns the mark in the value of an each.command record.
func ListingOf(value []byte) Listing {
	var fields struct {
		Listed Listing `json:"listed"`
	}
	if json.Unmarshal(value, &fields) != nil {
		return Listing{}
	}
	return fields.Listed
}

// With returns a mark that also covers a renewing call from now until ListingSpan has passed. An
// update doubles the time that the mark covers, so that a job with nothing to do writes ever more
// rarely.
func (m Listing) With(now time.Time, retention time.Duration) Listing {
	now = now.UTC().Truncate(time.Second)
	if m.Since.IsZero() {
		m.Since, m.Retention = now, retention
	}
	m.Retention = min(m.Retention, retention)
	if !m.Until.After(now.Add(ListingSpan)) {
		m.Until = now.Add(max(leastAhead, now.Sub(m.Since)))
	}
	return m
}

// WithAny is With for a call that may not renew its items. The mark does not double, because no
// expiry limits how long it keeps the items of a job that has stopped.
func (m Listing) WithAny(now time.Time) Listing {
	if now = now.UTC().Truncate(time.Second); !m.AnyUntil.After(now.Add(ListingSpan)) {
		m.AnyUntil = now.Add(leastAhead)
	}
	return m
}

// MayFollow reports whether a call can have listed an item with that expiry after the cutoff. No
// renewing call has if one at the cutoff would already have moved the expiry.
func (m Listing) MayFollow(cutoff, expires time.Time) bool {
	_, due := Renewal(expires, cutoff, m.Retention)
	return m.AnyUntil.After(cutoff) || m.Until.After(cutoff) && !due
}
