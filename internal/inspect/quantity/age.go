package quantity

import (
	"math"
	"strconv"
	"time"

	"github.com/idembolt/idem/internal/convention/forever"
)

const (
	day  = 24 * time.Hour
	year = 365 * day
)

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
	for _, unit := range [...]struct {
		from, size time.Duration
		name       string
	}{
		{2 * year, year, "y"}, {2 * day, day, "d"}, {time.Hour, time.Hour, "h"}, {time.Minute, time.Minute, "m"}, {time.Second, time.Second, "s"},
		{time.Millisecond, time.Millisecond, "ms"}, {time.Microsecond, time.Microsecond, "µs"}, {1, 1, "ns"},
	} {
		if d >= unit.from {
			return strconv.FormatInt(int64(d/unit.size), 10) + unit.name
		}
	}
	return "0s"
}

// Relative is t as seen from now: "2h ago", "in 22h", "now" within a second of
// it, "-" for the zero time, "never" for the expiry of data that is kept for good.
func Relative(t, now time.Time) string {
	if t.IsZero() {
		return "-"
	}
	if forever.Is(t) {
		return "never"
	}
	past := now.Sub(t).Truncate(time.Second)
	switch {
	case past == 0:
		return "now"
	case past < 0:
		return "in " + Age(-max(past, -math.MaxInt64))
	}
	return Age(past) + " ago"
}
