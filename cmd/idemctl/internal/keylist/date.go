package keylist

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"time"
)

// The values of Options.DateOrder.
const (
	DayFirst   = "dmy"
	MonthFirst = "mdy"
)

var (
	// Dates are clamped to a range that every store accepts.
	earliest, latest = time.Unix(1, 0), time.Date(2200, 1, 1, 0, 0, 0, 0, time.UTC)

	unixTime    = lazyRegexp(`^(\d{10})(?:\.(\d{1,9})|((?:\d{3}){0,3}))$`)
	timeOfDay   = lazyRegexp(`^(.+?)(?:T|,? )(\d\d?:\d\d)(:\d\d(?:[.,]\d+)?)? ?([AP]M)? ?(Z|UTC|GMT)?(?:([+-]\d\d):?(\d\d)?(?: [A-Z]+)?)?$`)
	numericDate = lazyRegexp(`^(\d\d?)([-/.])(\d\d?)[-/.](\d\d|\d{4})$`)
	dayLayouts  = []string{
		"2006-1-2", "2006/1/2", "2006.1.2", "20060102", "2006年1月2日", "2 Jan 2006", "2 January 2006", "2-Jan-2006", "2-Jan-06",
		"Jan 2 2006", "January 2 2006", "Mon 2 Jan 2006", "Monday January 2 2006",
	}

	errDate = errors.New("is not recognized: write it as 2026-01-31 15:04:05+00")
)

// lazyRegexp compiles on first use, so that other commands do not pay for it when they start.
func lazyRegexp(pattern string) func() *regexp.Regexp {
	return sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(pattern) })
}

// date parses a cell, or returns the default for an empty one.
func (p *parser) date(text string, ifEmpty time.Time) (time.Time, error) {
	if text == "" {
		return ifEmpty, nil
	}
	t, err := p.parseDate(text)
	switch {
	case err != nil:
		return t, fmt.Errorf("the date %.50q %w", text, err)
	case t.Before(earliest):
		t = earliest
	case t.After(latest):
		t = latest
	}
	return t.UTC().Truncate(time.Microsecond), nil
}

func (p *parser) parseDate(text string) (time.Time, error) {
	for _, layout := range []string{"2006-01-02 15:04:05Z07", time.RFC3339} {
		if t, err := time.Parse(layout, text); err == nil {
			return t, nil
		}
	}
	switch text = strings.ToUpper(strings.Join(strings.Fields(text), " ")); text {
	case "INFINITY":
		return latest, nil
	case "-INFINITY":
		return earliest, nil
	}
	if m := unixTime().FindStringSubmatch(text); m != nil {
		seconds, _ := strconv.ParseInt(m[1], 10, 64)
		nanos, _ := strconv.ParseInt((m[2] + m[3] + "000000000")[:9], 10, 64)
		return time.Unix(seconds, nanos), nil
	}
	clock, layout, zoned := "", "", false
	if m := timeOfDay().FindStringSubmatch(text); m != nil {
		text, clock, layout = m[1], m[2]+cmp.Or(m[3], ":00")+m[4], "15:04:05"
		if m[4] != "" {
			layout = "3:04:05PM"
		}
		if zoned = m[5]+m[6] != ""; zoned {
			clock, layout = clock+cmp.Or(m[6], "+00")+cmp.Or(m[7], "00"), layout+"-0700"
		}
	}
	days, err := p.layoutsFor(text)
	if err != nil {
		return time.Time{}, err
	}
	for _, day := range days {
		if t, err := time.ParseInLocation(day+" "+layout, strings.ReplaceAll(text, ",", "")+" "+clock, cmp.Or(p.Zone, time.UTC)); err == nil {
			if !zoned && p.Zone == nil {
				p.warn("a date without a time zone is read as UTC: pass --tz for another zone")
			}
			return t, nil
		}
	}
	return time.Time{}, errDate
}

// layoutsFor returns the layouts that a date without its time may have.
func (p *parser) layoutsFor(day string) ([]string, error) {
	m := numericDate().FindStringSubmatch(day)
	if m == nil {
		return dayLayouts, nil
	}
	first, _ := strconv.Atoi(m[1])
	second, _ := strconv.Atoi(m[3])
	separator, year := m[2], "2006"[4-len(m[4]):]
	switch {
	case p.DateOrder == "" && (year == "06" || first != second && max(first, second) <= 12):
		return nil, errors.New("is ambiguous: pass --date-order dmy or mdy")
	case p.DateOrder == DayFirst, p.DateOrder == "" && first > 12:
		return []string{"2" + separator + "1" + separator + year}, nil
	}
	return []string{"1" + separator + "2" + separator + year}, nil
}
