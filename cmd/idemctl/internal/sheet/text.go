package sheet

import (
	"regexp"
	"strings"
	"sync"
	"unicode"
)

// formatted matches what a spreadsheet may have written in place of a cell. It errs on that side.
var formatted = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(strings.Join([]string{
		`\d[.,:/]\d|\d[年月년월]`,                                                   // an amount, a time or a date
		`^\PL*\d([Ee][+-]?\d+|\.?[\pZ-]?\pL{1,3}\.?)$`,                          // a number with an exponent, a unit or a month
		`^[A-Z]{1,3}[\pZ$]\PL+$`,                                                // an amount after its currency
		`^([\pL-]+,? )?\d\d?\.?[- ](de )?\pL+\.?,?[- ](de )?\d{2,4}( \pL\.)?$`,  // a date with the name of its month
		`^(\pL+,? )?\pL+ \d\d?,? \d{2,4}$`,                                      // the same with the month first
		`^((?i:true|false)|WAHR|FALSCH|VRAI|FAUX|VERO|VERDADEI?RO|FALSO|#\S+)$`, // a truth value or an error
		`[?\x{FFFD}]|[Â-ï][\x{80}-¿€‚ƒ„…†‡ˆ‰Š‹ŒŽ‘’“”•–—˜™š›œžŸ]`,                // text that was opened or saved in another encoding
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
