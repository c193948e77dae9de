package period

import (
	"strings"
	"time"
)

// Place locates a key among the calendar periods of its job. A job is a name, a unit and a zone.
type Place struct {
	Prefix string // of all keys of the job, such as "dump@" or "run/backup@"
	Name   string // of the period

	start time.Time // of a period that is shorter than a day
	unit  Unit      // of such a period
}

// PlaceOf returns the place of a key of run or each. The id may be "" for each. A boot period has no place.
func PlaceOf(scope, id string) (p Place, found bool) {
	if strings.Contains(scope, "@") {
		if m := suffix().FindStringSubmatch(unescape(scope)); m != nil {
			return newPlace(scope, m)
		}
	}
	if m := suffix().FindStringSubmatch(id); m != nil {
		return newPlace(scope+"/"+id, m)
	}
	return Place{}, false
}

// newPlace splits a text that ends with a match of suffix.
func newPlace(text string, match []string) (p Place, found bool) {
	name, hour, date := match[0][1:], match[1], match[2]
	p = Place{Prefix: text[:len(text)-len(name)], Name: name}
	if hour == "" {
		return p, date != ""
	}
	p.unit, p.start, found = parseStart(hour)
	return p, found
}

// SameJob reports whether both periods belong to one job.
func (p Place) SameJob(other Place) bool {
	return p.Prefix == other.Prefix && SameSchedule(p.Name, other.Name)
}

// SameUnit reports whether both periods have the same job name and unit, in any zones.
func (p Place) SameUnit(other Place) bool {
	return p.Prefix == other.Prefix && SameSchedule(p.date(), other.date())
}

// SamePeriod reports whether other is, in any zone, the period of a call that began in p at the
// given time. Periods of a day or more are compared by date, and shorter ones by instant.
func (p Place) SamePeriod(other Place, began time.Time) bool {
	if !p.SameUnit(other) {
		return false
	}
	if p.ShortLength() > 0 {
		return !began.Before(other.start) && began.Before(other.End())
	}
	return p.date() == other.date()
}

// date is the name without the zone.
func (p Place) date() string {
	date, _, _ := strings.Cut(p.Name, "@")
	return date
}

// ShortLength is the length of a period that is shorter than a day, and otherwise 0.
func (p Place) ShortLength() time.Duration { return p.unit.Length() }

// Before reports whether p precedes another period of its job. No period precedes the zero Place.
func (p Place) Before(other Place) bool {
	if p.ShortLength() > 0 { // the names of a repeated hour may sort in reverse
		return p.start.Before(other.start)
	}
	return p.date() < other.date()
}

// End is when the period ends, or zero if its name does not determine that.
func (p Place) End() time.Time {
	_, end := Of(ID("", p.Name))
	return end
}

// Ended reports whether the period is over. Without a known end, it is over if it precedes the latest period of its job.
func (p Place) Ended(latest Place) bool {
	end := p.End()
	if end.IsZero() {
		return p.Before(latest)
	}
	return !time.Now().Before(end)
}
