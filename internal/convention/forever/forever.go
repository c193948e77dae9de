// Package forever defines the expiry of records that never expire. Every stored record needs one.
package forever

import "time"

// Time is the expiry of a record that never expires. It is a single instant, because a file keeps
// a census entry for each minute in which records expire. It is a year short of the last time that
// RFC 3339 can express, which leaves room for time zones and clock offsets.
var Time = time.Date(9999, time.January, 1, 0, 0, 0, 0, time.UTC)

// Is reports whether t stands for Time, which a migration or an import may have shifted.
func Is(t time.Time) bool { return t.Year() >= 9000 }
