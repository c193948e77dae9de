package render

import (
	"regexp"
	"strings"
	"sync"
)

// negative matches a negative number or duration.
var negative = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^-([0-9]+(\.[0-9]+)?(h|m|s|ms|µs|ns)?)+$`)
})

// innerFormula matches a separator within a field, and the start of a formula after it. A negative
// number counts, because the cell may continue into the next field.
var innerFormula = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`([` + otherSeparators + `])([ "']*[-=+@])`)
})

// otherSeparators end a cell in a spreadsheet that does not split at commas. Quotes cannot protect
// them, because they count only at the start of one of the spreadsheet's own cells.
const otherSeparators = ";\t\r\n"

// escapeFormula puts an apostrophe wherever a spreadsheet could begin a cell that it would
// evaluate. It looks past the blanks and quotes that a spreadsheet may strip, and past apostrophes,
// so that different fields stay different.
func escapeFormula(field string) string {
	rest := strings.TrimLeft(field, " \t\r\n\"'")
	if strings.ContainsAny(field, otherSeparators) {
		field = innerFormula().ReplaceAllString(field, "$1'$2")
	}
	if rest == "" || strings.IndexByte("=+-@", rest[0]) < 0 || rest == "-" || negative().MatchString(rest) {
		return field
	}
	return "'" + field
}
