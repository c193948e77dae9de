package human

import (
	"unicode"
	"unicode/utf8"
)

// UnsafeRune reports the size of the first character of s and whether it may
// never reach a terminal as it is.
func UnsafeRune(s string) (size int, unsafe bool) {
	if c := s[0]; c < utf8.RuneSelf {
		return 1, c < ' ' || c == 0x7f
	}
	r, size := utf8.DecodeRuneInString(s)
	return size, (r == utf8.RuneError && size == 1) || Invisible(r)
}

// Invisible covers the characters beyond ASCII that control a terminal, hide
// or reorder text. The default-ignorable ones outside Cf (Hangul fillers, for
// example) print as nothing and would make two keys look the same.
func Invisible(r rune) bool {
	if r <= 0x9f {
		return r >= 0x7f
	}
	return unicode.In(r, unicode.Cf, unicode.Zl, unicode.Zp, unicode.Other_Default_Ignorable_Code_Point)
}
