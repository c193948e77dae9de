package sheet

import (
	"cmp"
	"errors"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"time"
)

// The orders of a date such as 01/02/2026.
const (
	DayFirst   = "dmy"
	MonthFirst = "mdy"
)

var (
	timeOfDay = sync.OnceValue(func() *regexp.Regexp {
		return regexp.MustCompile(`^(.+?)(?:T|,? )(\d\d?:\d\d)(:\d\d(?:[.,]\d+)?)? ?([AP]M)? ?(Z|UTC|GMT)?(?:([+-]\d\d):?(\d\d)?(?: [A-Z]+)?)?$`)
	})
	numericDate = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^(\d\d?)([-/.])(\d\d?)[-/.](\d\d|\d{4})$`) })
	leadingDate = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^(\d\d?)[-/.](\d\d?)[-/.](\d+)`) })
	dayLayouts  = []string{
		"2006-1-2", "2006/1/2", "2006.1.2", "20060102", "2006年1月2日", "2 Jan 2006", "2 January 2006", "2-Jan-2006", "2-Jan-06",
		"Jan 2 2006", "January 2 2006", "Mon 2 Jan 2006", "Monday January 2 2006",
	}

	errDate      = errors.New("is not recognized: write it as 2026-01-31 15:04:05+00")
	errDateOrder = errors.New("is ambiguous: pass --date-order dmy or mdy")
)

// ParseDate reads a date with an optional time of day, and reports whether it names its zone. order may be "" if it is unknown.
// The text of an error continues a sentence about the date.
func ParseDate(text, order string, zone *time.Location) (t time.Time, zoned bool, err error) {
	text = strings.ToUpper(strings.Join(strings.Fields(text), " "))
	var m []string
	if strings.Contains(text, ":") {
		m = timeOfDay().FindStringSubmatch(text)
	}
	clock, layout := "", ""
	if m != nil {
		text, clock, layout = m[1], m[2]+cmp.Or(m[3], ":00")+m[4], "15:04:05"
		if m[4] != "" {
			layout = "3:04:05PM"
		}
		if zoned = m[5]+m[6] != ""; zoned {
			clock, layout = clock+cmp.Or(m[6], "+00")+cmp.Or(m[7], "00"), layout+"-0700"
		}
	}
	days, err := layoutsFor(text, order)
	if err != nil {
		return time.Time{}, false, err
	}
	text = strings.ReplaceAll(text, ",", "") + " " + clock
	for _, day := range days {
		if t, err := time.ParseInLocation(day+" "+layout, text, zone); err == nil {
			return t, zoned, nil
		}
	}
	return time.Time{}, false, errDate
}

// NeedsOrder reports whether ParseDate has failed only because the order is unknown.
func NeedsOrder(err error) bool { return errors.Is(err, errDateOrder) }

// DateOrders finds the order that fits all the dates of a file. The zero value has seen none.
type DateOrders struct{ notDayFirst, notMonthFirst, notYearFirst bool }

// Add excludes the orders that a date contradicts. It ignores text that has another form.
func (o *DateOrders) Add(text string) {
	const lastMonth, lastDay = 12, 31
	if !strings.ContainsAny(text[:min(len(text), len("31/"))], "-/.") {
		return
	}
	m := leadingDate().FindStringSubmatch(text)
	if m == nil {
		return
	}
	exceeds := func(digits string, limit int) bool {
		n, _ := strconv.Atoi(digits)
		return n > limit
	}
	o.notMonthFirst = o.notMonthFirst || exceeds(m[1], lastMonth)
	o.notDayFirst = o.notDayFirst || exceeds(m[2], lastMonth)
	o.notYearFirst = o.notYearFirst || o.notDayFirst || exceeds(m[3], lastDay)
}

// Only returns DayFirst or MonthFirst if no other order fits, and otherwise "". The date 25/03/26
// does not decide it, because its year may be first.
func (o *DateOrders) Only() string {
	switch {
	case !o.notYearFirst, o.notDayFirst == o.notMonthFirst:
		return ""
	case o.notMonthFirst:
		return DayFirst
	}
	return MonthFirst
}

// layoutsFor returns the layouts that a date without its time may have.
func layoutsFor(day, order string) ([]string, error) {
	m := numericDate().FindStringSubmatch(day)
	if m == nil {
		return dayLayouts, nil
	}
	first, _ := strconv.Atoi(m[1])
	second, _ := strconv.Atoi(m[3])
	separator, year := m[2], "2006"[4-len(m[4]):]
	switch {
	case order == "" && (year == "06" || first != second && max(first, second) <= 12):
		return nil, errDateOrder
	case order == DayFirst, order == "" && first > 12:
		return []string{"2" + separator + "1" + separator + year}, nil
	}
	return []string{"1" + separator + "2" + separator + year}, nil
}
