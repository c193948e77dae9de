package period

import (
	"fmt"
	"strconv"
	"strings"
	"time"
)

// Unit is a stretch of time in which a key is used once: one of the constants, or a number of
// minutes, hours or days as ParseUnit returns it.
type Unit string

// The units that have a word. All but Boot are calendar periods.
const (
	Hour  Unit = "hour"
	Day   Unit = "day"
	Week  Unit = "week"
	Month Unit = "month"
	Year  Unit = "year"
	Boot  Unit = "boot"
)

const (
	dayLength = 24 * time.Hour
	// mostDays keeps the retention of every period below the maximum.
	mostDays = 1000
)

// Words lists the units that have a word.
func Words() []string {
	return []string{string(Hour), string(Day), string(Week), string(Month), string(Year), string(Boot)}
}

// ParseUnit returns the one spelling of a unit, so that 60m, 1h and hour name the same job.
func ParseUnit(text string) (Unit, error) {
	switch u := Unit(text); u {
	case Hour, Day, Week, Month, Year, Boot:
		return u, nil
	}
	switch length := Unit(text).fixed(); {
	case length == time.Hour:
		return Hour, nil
	case length == dayLength:
		return Day, nil
	case length == 0 || length > mostDays*dayLength:
	case length%dayLength == 0:
		return Unit(fmt.Sprintf("%dd", length/dayLength)), nil
	case dayLength%length != 0:
	case length%time.Hour == 0:
		return Unit(fmt.Sprintf("%dh", length/time.Hour)), nil
	default:
		return Unit(fmt.Sprintf("%dm", length/time.Minute)), nil
	}
	return "", fmt.Errorf("%q is not a period: use %s, up to %d days as in 3d, or minutes or hours that divide a day, as in 15m or 6h",
		text, strings.Join(Words(), ", "), mostDays)
}

// fixed returns the length of a unit that is a number, and otherwise 0.
func (p Unit) fixed() time.Duration {
	number := strings.TrimRight(string(p), "mhd")
	count, err := strconv.ParseUint(number, 10, 16)
	if err != nil {
		return 0
	}
	switch p[len(number):] {
	case "m":
		return time.Duration(count) * time.Minute
	case "h":
		return time.Duration(count) * time.Hour
	case "d":
		return time.Duration(count) * dayLength
	}
	return 0
}

// Length is that of the unit's longest calendar period, apart from changes of the clock.
func (p Unit) Length() time.Duration {
	switch p {
	case Hour:
		return time.Hour
	case Day:
		return dayLength
	case Week:
		return 7 * dayLength
	case Month:
		return 31 * dayLength
	case Year:
		return 366 * dayLength
	}
	return p.fixed()
}
