package expiry

import (
	"encoding/json"
	"time"
)

// This file bounds the time at which idemctl each last listed an item that it keeps. The item's
// record does not show that time, because a renewal is rare and moves only the expiry.
//
// The mark is a field in the value of the scope's each.command record. It is a stored format,
// described in docs/format.md.

const (
	// ListingSpan is how long a call may continue listing items before it must update the mark again.
	ListingSpan = 30 * time.Minute
	// leastAhead is how far an updated mark reaches into the future at least.
	leastAhead = 2 * ListingSpan
)

// Listing describes the calls that have kept existing items of a scope. The zero Listing describes none.
type Listing struct {
	// Since is the time of the first such call, and none is later than Until.
	Since time.Time `json:"since"`
	Until time.Time `json:"until"`
	// Retention is the shortest for which one of them has kept the items.
	Retention time.Duration `json:"retention_ns"`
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

// With returns a mark that also covers a call from now until ListingSpan has passed. An update doubles
// the time that the mark covers, so that a job with nothing to do writes ever more rarely.
func (m Listing) With(now time.Time, retention time.Duration) Listing {
	now = now.UTC().Truncate(time.Second)
	if m.Since.IsZero() {
		m = Listing{Since: now, Retention: retention}
	}
	m.Retention = min(m.Retention, retention)
	if !m.Until.After(now.Add(ListingSpan)) {
		m.Until = now.Add(max(leastAhead, now.Sub(m.Since)))
	}
	return m
}

// MayFollow reports whether a call can have listed an item with that expiry after the cutoff. None
// has if a call at the cutoff would already have moved the expiry.
func (m Listing) MayFollow(cutoff, expires time.Time) bool {
	_, due := Renewal(expires, cutoff, m.Retention)
	return m.Until.After(cutoff) && !due
}
