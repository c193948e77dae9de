package sheet

import (
	"strings"
	"unicode"
)

// DecorationInvisible is one of the descriptions that Undecorate returns.
const DecorationInvisible = "an invisible character"

// Undecorate removes what spreadsheets and statements add to a value, and describes the outermost addition, or returns "" for none.
func Undecorate(cell string) (plain, decoration string) {
	invisible := func(r rune) bool { return r > unicode.MaxASCII && unicode.Is(unicode.Cf, r) }
	if plain = strings.TrimFunc(cell, invisible); plain != cell {
		plain, _ = Undecorate(plain)
		return plain, DecorationInvisible
	}
	if text, found := strings.CutPrefix(cell, "`"); found {
		return text, "a leading backtick"
	}
	if text, found := strings.CutPrefix(cell, "'"); found {
		return strings.TrimSuffix(text, "'"), "a leading apostrophe"
	}
	if text, found := strings.CutPrefix(cell, `="`); found && strings.HasSuffix(text, `"`) {
		return strings.TrimSuffix(text, `"`), `the form ="…"`
	}
	if whole, zeros, _ := strings.Cut(cell, "."); zeros != "" && strings.Trim(zeros, "0") == "" && IsDigits(strings.TrimPrefix(whole, "-")) {
		return whole, "a decimal point"
	}
	return cell, ""
}

// IsDigits reports whether text is a whole number without a sign.
func IsDigits(text string) bool {
	return text != "" && !strings.ContainsFunc(text, func(r rune) bool { return r < '0' || r > '9' })
}
