package verdict

import (
	"crypto/sha256"
	"encoding/binary"
	"time"
)

// This file computes how long a failing key waits, for the guard and for the tools that
// predict it.

const (
	firstWait = time.Minute

	// A key waits for 80 to 95 % of the full time, so a timer whose period is that time finds it
	// due. A wider spread would add calls to a long outage.
	wholeShare, leastShare, shareSpread = 1000, 800, 150
)

// BackoffWait returns how long the key, in its text form, waits after the given number of failures.
func BackoffWait(key string, failures int, limit time.Duration) time.Duration {
	wait := firstWait
	for n := 1; n < failures && wait < limit; n++ {
		wait *= 2
	}
	sum := sha256.Sum256([]byte(key))
	share := time.Duration(leastShare + binary.BigEndian.Uint32(sum[:])%shareSpread)
	return (min(wait, limit) / wholeShare * share).Truncate(time.Microsecond)
}

// BackoffUntil returns when the key is due for a call with the given limit, or the zero time if it has no
// wait. The call never waits beyond the stored end of the wait, which the record outlives.
func BackoffUntil(key string, failures int, last, stored time.Time, limit time.Duration) time.Time {
	if limit == 0 || stored.IsZero() {
		return time.Time{}
	}
	if own := last.Add(BackoffWait(key, failures, limit)); own.Before(stored) {
		return own
	}
	return stored
}
