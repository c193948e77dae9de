package human

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"
	"unicode"
)

// ParseDuration parses Go's duration syntax plus days, weeks and years of 365 days. Units may be in either case, spelt out or
// set off by spaces: "30D", "1.5w", "10min", "1 day 12 hours". The result may be negative.
func ParseDuration(text string) (time.Duration, error) {
	trimmed := strings.TrimSpace(text)
	rest := strings.TrimLeft(trimmed, "+-")
	var inGo strings.Builder
	inGo.WriteString(strings.TrimSuffix(trimmed, rest))
	for rest != "" {
		var number, unit string
		number, unit, rest = cutQuantity(rest)
		if number == "" || unit == "" && rest != "" {
			return 0, invalidDuration(text)
		}
		if unit == "M" {
			return 0, fmt.Errorf("ambiguous duration %q: M could mean minutes or months: use min, or days such as 30d", text)
		}
		switch unit = strings.ToLower(unit); unit {
		case "msec", "millisecond", "milliseconds":
			unit = "ms"
		case "sec", "secs", "second", "seconds", "min", "mins", "minute", "minutes", "hr", "hrs", "hour", "hours":
			unit = unit[:1]
		case "d", "day", "days":
			number, unit = inHours(number, 1), "h"
		case "w", "wk", "wks", "week", "weeks":
			number, unit = inHours(number, 7), "h"
		case "y", "yr", "yrs", "year", "years":
			number, unit = inHours(number, 365), "h"
		case "mo", "mon", "month", "months":
			return 0, fmt.Errorf("ambiguous duration %q: months differ in length: use days, such as 30d", text)
		}
		inGo.WriteString(number + unit)
	}
	d, err := time.ParseDuration(inGo.String())
	if err != nil {
		return 0, invalidDuration(text)
	}
	return d, nil
}

const durationAdvice = "use numbers with the units ms, s, m, h, d, w or y, such as 90s, 12h or 30d"

var errInvalidDuration = errors.New("invalid duration")

func invalidDuration(text string) error {
	return fmt.Errorf("%w %q: %s (the maximum retention is 1830d)", errInvalidDuration, text, durationAdvice)
}

// inHours converts a number of periods of so many days. A malformed number becomes "?", which no duration contains.
func inHours(number string, days float64) string {
	n, err := strconv.ParseFloat(number, 64)
	if err != nil {
		return "?"
	}
	return strconv.FormatFloat(24*(days*n), 'f', 13, 64) // further digits are less than a nanosecond
}

// cutQuantity splits a leading number and its unit off text. Either may be empty.
func cutQuantity(text string) (number, unit, rest string) {
	rest = strings.TrimLeft(text, "0123456789.")
	number, text = text[:len(text)-len(rest)], strings.TrimSpace(rest)
	rest = strings.TrimLeftFunc(text, unicode.IsLetter)
	return number, text[:len(text)-len(rest)], strings.TrimSpace(rest)
}
