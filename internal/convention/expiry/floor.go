package expiry

import "time"

const (
	// Floor is how long an unresolved record stays after its attempt and after a blocked call.
	Floor = 90 * 24 * time.Hour
	// FloorLifetime is what a raised record gets, so that blocked calls write at most once a week.
	FloorLifetime = Floor + 7*24*time.Hour
)

// BelowFloor reports whether a record that expires at the given time stays for less than Floor
// after from.
func BelowFloor(expires, from time.Time) bool { return expires.Before(from.Add(Floor)) }

// OfOutcome returns the earliest expiry of an outcome that an operator records now. That is the
// ordinary one. If only the floor has kept the record, its retention begins again.
func OfOutcome(expires, ordinary time.Time, retention time.Duration, now time.Time) time.Time {
	if ordinary.Before(expires) && !ordinary.After(now) {
		return now.Add(retention)
	}
	return ordinary
}
