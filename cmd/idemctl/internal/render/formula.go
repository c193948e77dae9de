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

// escapeFormula puts an apostrophe before a field that a spreadsheet would evaluate. It looks past the blanks and quotes that
// a spreadsheet may strip, and past apostrophes, so that different fields stay different.
func escapeFormula(field string) string {
	rest := strings.TrimLeft(field, " \t\r\n\"'")
	if rest == "" || strings.IndexByte("=+-@", rest[0]) < 0 || rest == "-" || negative().MatchString(rest) {
		return field
	}
	return "'" + field
}
