package render

import (
	"fmt"
	"strconv"
	"time"

	"github.com/idembolt/idem/internal/human"
)

// TimeFormat is a way to show points in time. The zero value is [TimeISO].
type TimeFormat string

// The time formats.
const (
	// TimeRelative is "2h ago" or "in 22h".
	TimeRelative TimeFormat = "relative"
	// TimeISO is RFC 3339 in UTC, to the second.
	TimeISO TimeFormat = "iso"
	// TimeUnix is seconds since 1970.
	TimeUnix TimeFormat = "unix"
)

// ParseTimeFormat reads "relative", "iso" or "unix". The empty string chooses
// relative on a terminal and iso in a pipe, where "2h ago" would be stale by
// the time it is read.
func ParseTimeFormat(s string, term Terminal) (TimeFormat, error) {
	switch word, known := human.MatchWord(s, string(TimeRelative), string(TimeISO), string(TimeUnix)); {
	case known:
		return TimeFormat(word), nil
	case s != "":
		return "", fmt.Errorf("unknown time format %q: use relative, iso or unix", s)
	case term.IsTTY:
		return TimeRelative, nil
	}
	return TimeISO, nil
}

// Format shows t, relative to now if that is the format. The zero time is "-".
func (f TimeFormat) Format(t, now time.Time) string {
	switch {
	case t.IsZero():
		return "-"
	case f == TimeRelative:
		return human.Relative(t, now)
	case f == TimeUnix:
		return strconv.FormatInt(t.Unix(), 10)
	}
	return t.UTC().Format(time.RFC3339)
}
