package human

import (
	"errors"
	"fmt"
	"strings"
	"time"
)

const dateExamples = "2026-11-30 or 2026-11-30T14:05:00Z"

var dateSeparators = strings.NewReplacer("/", "-", "UTC", "Z", "GMT", "Z", "T", " ")

// ParseDate parses a date that begins with the year, with an optional time and offset: "2026-11-30", "2026/11/30 14:05",
// "2026-11-30T14:05:00+01:00", "2026-11-30 14:05:00 UTC". Without an offset it is in loc.
func ParseDate(text string, loc *time.Location) (time.Time, error) {
	plain := dateSeparators.Replace(strings.ToUpper(strings.TrimSpace(text)))
	for _, clock := range []string{" 15:04:05", "", " 15:04"} {
		for _, offset := range []string{"", "Z07", "Z07:00", "Z0700", " Z07", " Z07:00", " Z0700"} {
			if clock == "" && offset != "" && !strings.HasSuffix(plain, "Z") {
				break // in 2026-11-30-14 the last number is an hour rather than an offset
			}
			if t, err := time.ParseInLocation("2006-1-2"+clock+offset, plain, loc); err == nil {
				if _, east := t.Zone(); max(east, -east) < 24*3600 { // time.Parse allows +24:60
					return t, nil
				}
			}
		}
	}
	return time.Time{}, fmt.Errorf("invalid date %q: use year-month-day, such as %s", text, dateExamples)
}

// Cutoff is a point in time, given as a date or as a distance from the present. The zero value is no cutoff.
type Cutoff struct {
	span  time.Duration
	date  time.Time
	dated bool
}

// ParseCutoff parses a date or a non-negative duration.
func ParseCutoff(text string, loc *time.Location) (Cutoff, error) {
	if strings.Count(text, "-")+strings.Count(text, "/") >= 2 {
		date, err := ParseDate(text, loc)
		return Cutoff{date: date, dated: err == nil}, err
	}
	span, err := ParseDuration(text)
	if errors.Is(err, errInvalidDuration) {
		return Cutoff{}, fmt.Errorf("%w %q: %s, or a date, such as %s", errInvalidDuration, text, durationAdvice, dateExamples)
	}
	if span < 0 {
		return Cutoff{}, fmt.Errorf("invalid duration %q: it is negative", text)
	}
	return Cutoff{span: span}, err
}

// IsZero reports whether there is no cutoff.
func (c Cutoff) IsZero() bool { return !c.dated && c.span == 0 }

// WithDate returns the cutoff with its date converted. A duration is unchanged.
func (c Cutoff) WithDate(convert func(time.Time) time.Time) Cutoff {
	if c.dated {
		c.date = convert(c.date)
	}
	return c
}

// IsDate reports whether the cutoff was given as a date.
func (c Cutoff) IsDate() bool { return c.dated }

// Ago returns the date, or now minus the duration.
func (c Cutoff) Ago(now time.Time) time.Time {
	c.span = -c.span
	return c.Ahead(now)
}

// Ahead returns the date, or now plus the duration.
func (c Cutoff) Ahead(now time.Time) time.Time {
	if c.dated {
		return c.date
	}
	return now.Add(c.span)
}

// String returns a form that ParseCutoff accepts, or "" for no cutoff.
func (c Cutoff) String() string {
	if c.dated {
		return c.date.Format(time.RFC3339Nano)
	}
	const day = 24 * time.Hour
	if c.span > day && c.span%day == 0 {
		return fmt.Sprintf("%dd", c.span/day)
	}
	return strings.TrimPrefix(strings.NewReplacer("h0m0s", "h", "m0s", "m").Replace(c.span.String()), "0s")
}
