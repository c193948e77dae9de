package period

import (
	"fmt"
	"sort"
	"strings"
	"time"
)

// Unit is a stretch of calendar time in which a key is used once.
type Unit string

// The calendar periods.
const (
	Hour  Unit = "hour"
	Day   Unit = "day"
	Week  Unit = "week"
	Month Unit = "month"
)

// Zone is a time zone and the name that keys know it by: "" if nobody knows it.
type Zone struct {
	Name     string
	Location *time.Location
}

// Name names the period that t falls into, for instance "2026-11-30@Europe/Berlin",
// "2026-W49@UTC" or "2026-10-25T02+02:00@Europe/Berlin". Two times have the same
// name exactly if they are in the same period of the same zone: an hour that
// comes twice when clocks are put back is told apart by its offset, and a day
// without a midnight is one day. The name needs no quoting in a shell.
//
// A zone without a name is written as the offset at the beginning of the period,
// since the offset may change within it.
func (p Unit) Name(t time.Time, z Zone) string {
	t = t.In(z.Location)
	year, month, day := t.Date()
	var name string
	switch p {
	case Hour:
		name = t.Format("2006-01-02T15-07:00")
		if z.Name == "" {
			return name
		}
	case Day:
		name = t.Format("2006-01-02")
	case Week:
		var week int
		year, week = t.ISOWeek()
		name = fmt.Sprintf("%04d-W%02d", year, week)
		day -= (int(t.Weekday()) + 6) % 7 // Monday
		year = t.Year()
	case Month:
		name, day = t.Format("2006-01"), 1
	}
	if z.Name == "" {
		return name + "@" + time.Date(year, month, day, 0, 0, 0, 0, z.Location).Format("-07:00")
	}
	return name + "@" + z.Name
}

// longestPeriod is more than a month with any change of the clock.
const longestPeriod = 33 * 24 * time.Hour

// End is when the period of t is over. It is searched for, since periods end in
// ways that no arithmetic on dates gets right in every zone.
func (p Unit) End(t time.Time, z Zone) time.Time {
	name, from := p.Name(t, z), t.Truncate(time.Second)
	seconds := sort.Search(int(longestPeriod/time.Second), func(s int) bool {
		return p.Name(from.Add(time.Duration(s)*time.Second), z) != name
	})
	return from.Add(time.Duration(seconds) * time.Second)
}

// Start is when the period of t began.
func (p Unit) Start(t time.Time, z Zone) time.Time {
	name, from := p.Name(t, z), t.Truncate(time.Second)
	seconds := sort.Search(int(longestPeriod/time.Second), func(s int) bool {
		return p.Name(from.Add(-time.Duration(s+1)*time.Second), z) != name
	})
	return from.Add(-time.Duration(seconds) * time.Second)
}

// Boot names the period that lasts until the machine restarts.
func Boot(id string) string { return "boot-" + id }

// ID returns the id that run uses in the named period.
func ID(id, name string) string { return id + "@" + name }

// SameSchedule reports whether two ids or scopes of one job differ only in dates and offsets, and so have the same unit and zone.
// A daily and a weekly job may share a name and start at the same time.
func SameSchedule(a, b string) bool {
	mask := func(c rune) rune {
		if strings.ContainsRune("0123456789+-_", c) {
			return '0'
		}
		return c
	}
	return strings.Map(mask, a) == strings.Map(mask, b)
}
