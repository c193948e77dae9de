package idempg

import (
	"strings"
	"time"
)

// The last_error of a waiting event begins with the time of its first failure, as in
// "since 2027-01-08T18:46:09.5Z: the answer was 401". A separate column would require a migration of
// every database, including those that have no events.
const sincePrefix = "since "

func encodeCause(text string, since time.Time) string {
	if since.IsZero() {
		return text
	}
	return sincePrefix + since.UTC().Truncate(time.Microsecond).Format(time.RFC3339Nano) + ": " + text
}

// decodeCause returns the zero time for a text that has none.
func decodeCause(stored string) (text string, since time.Time) {
	head, text, _ := strings.Cut(stored, ": ")
	since, err := time.Parse(sincePrefix+time.RFC3339Nano, head)
	if err != nil {
		return stored, time.Time{}
	}
	return text, since
}
