package sheet

import (
	"regexp"
	"strings"
	"sync"
	"unicode"
)

// formatted matches what a spreadsheet may have formatted. It errs on that side.
var formatted = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`(?i)` + strings.Join([]string{
		`\d[.,:/年月]\d`, // an amount, a time or a date
		`^\PL*\d(e[+-]?\d+|\pZ?\pL{1,3}\.?)$|^(?-i:[A-Z]{1,3})[\pZ$]\PL+$`, // a number with an exponent, a unit or a currency
		`^(\pL+,? )?(\d\d?\.?[- ]\pL+\.?|\pL+ \d\d?),?[- ]\d{2,4}$`,        // a date with the name of its month
		`^(true|false|#\S+)$`, // a truth value or an error
	}, "|"))
})

// IsPlainText reports whether a cell is text that saving a sheet leaves alone, unlike a number, a date or a time.
func IsPlainText(cell string) bool {
	plain, decoration := Undecorate(strings.TrimSpace(cell))
	if decoration != "" || !strings.ContainsFunc(plain, unicode.IsLetter) || IsNull(plain) {
		return false
	}
	_, isMonth := monthMeaning(plain)
	return strings.Contains(plain, "@") || !isMonth && !formatted().MatchString(plain)
}
