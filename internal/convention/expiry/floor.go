package expiry

import (
	"strconv"
	"strings"
	"time"
)

// This file keeps an unresolved record beyond its retention, and remembers that retention for
// the outcome that ends the record.
//
// The record's ExpiresAt is the raised expiry, so stores need to know nothing of this. The rest is
// in an entry of its ErrorNames, which every release that knows the field carries along and drops
// with the outcome. The entry is a stored format, described in docs/format.md.

const (
	// Floor is how long an unresolved record stays after its attempt and after a blocked call.
	Floor = 90 * 24 * time.Hour
	// FloorLifetime is what a raised record gets, so that blocked calls write at most once a week.
	FloorLifetime = Floor + 7*24*time.Hour

	floorPrefix = "floor "
	// longestEntry is the limit of a name in ErrorNames.
	longestEntry = 64
	// leewayHours lets an expiry move with its record to a store that has another clock.
	leewayHours = 2
)

// Term is how long a record is kept.
type Term struct {
	// At is when the record expires.
	At time.Time
	// Ordinary is when it would expire without the floor. It may have passed.
	Ordinary time.Time
	// Retention is that of the record's key. It is known only if the expiry is raised.
	Retention time.Duration
}

// Plain returns an expiry that is not raised.
func Plain(at time.Time) Term { return Term{At: at, Ordinary: at} }

// Read returns the expiry of an unfinished record with the given ErrorNames, UpdatedAt and
// ExpiresAt. If a tool that does not know the entry has extended the record, all of it is ordinary.
func Read(names []string, updated, at time.Time) Term {
	if len(names) != 1 || !strings.HasPrefix(names[0], floorPrefix) {
		return Plain(at)
	}
	fields := strings.Fields(names[0][len(floorPrefix):])
	if len(fields) != 3 {
		return Plain(at)
	}
	bound, boundErr := strconv.ParseInt(fields[0], 10, 64)
	surplus, surplusErr := time.ParseDuration(fields[1])
	retention, retentionErr := time.ParseDuration(fields[2])
	if boundErr != nil || surplusErr != nil || retentionErr != nil || hoursBetween(updated, at) >= bound {
		return Plain(at)
	}
	return Term{At: at, Ordinary: at.Add(-surplus), Retention: retention}
}

// Names is the inverse of Read: it returns the ErrorNames of a record with the given UpdatedAt.
func (e *Term) Names(updated time.Time) []string {
	if !e.Raised() {
		return nil
	}
	var room [longestEntry]byte // every claim has an entry, so this allocates only the result
	entry := strconv.AppendInt(append(room[:0], floorPrefix...), hoursBetween(updated, e.At)+leewayHours, 10)
	for _, d := range [...]time.Duration{e.At.Sub(e.Ordinary), e.Retention} {
		entry = append(append(entry, ' '), d.String()...)
	}
	return []string{string(entry)}
}

func hoursBetween(from, to time.Time) int64 { return (to.Unix() - from.Unix()) / (60 * 60) }

// Raised reports whether the record is kept beyond its ordinary expiry.
func (e *Term) Raised() bool { return e.Ordinary.Before(e.At) }

// Raise keeps the record for at least Floor after from, and reports whether that changed anything.
// It notes the given retention unless the record has one.
func (e *Term) Raise(from time.Time, retention time.Duration) bool {
	if !e.At.Before(from.Add(Floor)) {
		return false
	}
	if !e.Raised() {
		e.Retention = retention
	}
	e.At = from.Add(FloorLifetime)
	return true
}

// Retain moves the ordinary expiry to until, and reports whether that is later than it was.
func (e *Term) Retain(until time.Time) bool {
	if !until.After(e.Ordinary) {
		return false
	}
	e.Ordinary = until
	if until.After(e.At) {
		e.At = until
	}
	return true
}

// OfOutcome returns the earliest expiry of an outcome that an operator records now. That is the
// ordinary one. If only the floor has kept the record, its retention begins again.
func (e *Term) OfOutcome(now time.Time) time.Time {
	if e.Raised() && !e.Ordinary.After(now) {
		return now.Add(e.Retention)
	}
	return e.Ordinary
}
