package human

import (
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/idembolt/idem/internal/convention/expiry"
)

const (
	day  = 24 * time.Hour
	year = 365 * day
)

// unit is used for the durations that are at least from.
type unit struct {
	from, size time.Duration
	name       string
}

var (
	symbols = []unit{
		{2 * year, year, "y"}, {2 * day, day, "d"}, {time.Hour, time.Hour, "h"}, {time.Minute, time.Minute, "m"}, {time.Second, time.Second, "s"},
		{time.Millisecond, time.Millisecond, "ms"}, {time.Microsecond, time.Microsecond, "µs"}, {1, 1, "ns"}, {0, time.Second, "s"},
	}
	words = []unit{
		{2 * day, day, " days"}, {time.Hour, time.Hour, " h"}, {time.Minute, time.Minute, " min"},
		{time.Second, time.Second, " s"}, {0, time.Millisecond, " ms"},
	}
)

// inLargest writes the magnitude of d in the first unit that fits.
func inLargest(units []unit, d time.Duration) string {
	u := units[slices.IndexFunc(units, func(u unit) bool { return d.Abs() >= u.from })]
	return strconv.FormatInt(int64(d.Abs()/u.size), 10) + u.name
}

// Age is d in its largest fitting unit: "412ms", "2.1s", "41s", "14m", "2h",
// "3d", "2y". It rounds towards zero, so nothing looks older than it is. Hours
// run up to 47 and days up to 729, since "1d" and "1y" would hide half.
func Age(d time.Duration) string {
	switch {
	case d < 0:
		return "-" + Age(-max(d, -math.MaxInt64))
	case d > time.Second && d < 10*time.Second && d%time.Second >= 100*time.Millisecond:
		return d.Truncate(100 * time.Millisecond).String()
	}
	return inLargest(symbols, d)
}

// AgeInWords is the magnitude of d for a sentence: "412 ms", "14 min", "3 days".
func AgeInWords(d time.Duration) string { return inLargest(words, d) }

// Relative is t as seen from now: "2h ago", "in 22h", "now" within a second of
// it, "-" for the zero time, "never" for the expiry of data that is kept for good.
func Relative(t, now time.Time) string {
	if t.IsZero() {
		return "-"
	}
	if expiry.IsForever(t) {
		return "never"
	}
	return relative(symbols, t, now)
}

// RelativeInWords is t as seen from now, for a sentence: "2 h ago", "in 3 days" or "now".
func RelativeInWords(t, now time.Time) string { return relative(words, t, now) }

func relative(units []unit, t, now time.Time) string {
	switch past := now.Sub(t); {
	case past.Abs() < time.Second:
		return "now"
	case past < 0:
		return "in " + inLargest(units, past)
	default:
		return inLargest(units, past) + " ago"
	}
}
