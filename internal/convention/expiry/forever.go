package expiry

import "time"

// This file defines the expiry of records that never expire. Every stored record needs one.

// Forever is the expiry of a record that never expires. It is a single instant, because a file keeps
// a census entry for each minute in which records expire. It is a year short of the last time that
// RFC 3339 can express, which leaves room for time zones and clock offsets.
var Forever = time.Date(9999, time.January, 1, 0, 0, 0, 0, time.UTC)

// IsForever reports whether t stands for Forever, which a migration or an import may have shifted.
func IsForever(t time.Time) bool { return t.Year() >= 9000 }
