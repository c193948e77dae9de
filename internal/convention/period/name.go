package period

import (
	"fmt"
	"regexp"
	"sort"
	"strings"
	"sync"
	"time"
)

const (
	hourLayout   = "2006-01-02T15-07:00"
	minuteLayout = "2006-01-02T15:04-07:00"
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
// A year and a number of minutes, hours or days precede the period's start with their unit:
// "year-2026@UTC", "3d-2026-11-30@UTC" or "15m-2026-11-30T10:15+00:00@UTC".
//
// A zone without a name is written as the offset at the beginning of the period,
// since the offset may change within it.
func (p Unit) Name(t time.Time, z Zone) string {
	t = t.In(z.Location)
	year, month, day := t.Date()
	var name string
	switch p {
	case Hour:
		name = t.Format(hourLayout)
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
	case Year:
		name, month, day = t.Format("year-2006"), time.January, 1
	default:
		if p.fixed() < dayLength {
			return strings.TrimSuffix(string(p)+"-"+p.Start(t, z).Format(minuteLayout)+"@"+z.Name, "@")
		}
		first := time.Unix(slot(t, p.fixed())*int64(p.fixed()/time.Second), 0).UTC() // the zone may have skipped that date
		year, month, day = first.Date()
		name = string(p) + "-" + first.Format(time.DateOnly)
	}
	if z.Name == "" {
		return name + "@" + time.Date(year, month, day, 0, 0, 0, 0, z.Location).Format("-07:00")
	}
	return name + "@" + z.Name
}

// slot returns a number that is the same throughout a period of fixed length, and differs from that
// of every other one. When clocks are put back, periods of less than an hour come twice, as an hour
// does, whereas a longer one is extended.
func slot(t time.Time, length time.Duration) int64 {
	seconds, offset := int64(length/time.Second), int64(offsetOf(t))
	wall := t.Unix() + offset
	if length < time.Hour {
		return wall/seconds<<20 + offset // an offset has fewer bits
	}
	if changed, _ := t.ZoneBounds(); !changed.IsZero() {
		before := changed.Add(-time.Second)
		wall = max(wall, before.Unix()+int64(offsetOf(before)))
	}
	return wall / seconds
}

// edge returns the first second outside the period of t, in the direction of step. It is searched
// for, since periods end in ways that no arithmetic on dates gets right in every zone.
func (p Unit) edge(t time.Time, z Zone, step time.Duration) time.Time {
	from, length := t.Truncate(time.Second), p.fixed()
	var outside func(time.Time) bool
	if length > 0 {
		own := slot(t.In(z.Location), length)
		outside = func(at time.Time) bool { return slot(at.In(z.Location), length) != own }
	} else {
		own := p.Name(t, z)
		outside = func(at time.Time) bool { return p.Name(at, z) != own }
	}
	longest := p.Length() + 2*dayLength // with any change of the clock
	seconds := sort.Search(int(longest/time.Second), func(s int) bool { return outside(from.Add(time.Duration(s) * step)) })
	return from.Add(time.Duration(seconds) * step)
}

// End is when the period of t is over.
func (p Unit) End(t time.Time, z Zone) time.Time { return p.edge(t, z, time.Second) }

// Start is when the period of t began.
func (p Unit) Start(t time.Time, z Zone) time.Time {
	return p.edge(t, z, -time.Second).Add(time.Second)
}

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
	return strings.Map(mask, a) == strings.Map(mask, b) && countedUnit(a) == countedUnit(b)
}

var counted = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`(?:^|@)(\d+[mhd])-\d{4}-[^@]+(?:@[^@]+)?$`) })

// countedUnit returns the unit of the period with which text ends, if that is a number, or "".
func countedUnit(text string) Unit {
	if m := counted().FindStringSubmatch(text); m != nil {
		return Unit(m[1])
	}
	return ""
}
