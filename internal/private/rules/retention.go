package rules

import (
	"context"
	"time"
)

// Amender is a call option that also edits stored records as the guard does. The type parameters are always idem.Store and idem.Record.
type Amender[Store, Record any] interface {
	Amend(ctx context.Context, s Store, rec Record, change func(*Record) bool) (Record, error)
}

// Renewal is the rule of a sliding retention. A renewal is due when less than the retention remains of a record, which then
// expires after the retention plus a quarter.
func Renewal(expires, now time.Time, retention time.Duration) (_ time.Time, due bool) {
	if expires.Sub(now) >= retention {
		return expires, false
	}
	return now.Add(retention).Add(retention / 4).Truncate(time.Microsecond), true
}
