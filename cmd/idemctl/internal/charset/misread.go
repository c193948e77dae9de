package charset

import (
	"strings"
	"unicode/utf8"
)

// InUTF8 returns what the bytes of a cell in the named encoding spell in UTF-8, if that is another
// text. It is the cell that the same bytes have without the name: "MÃ¼ller" in windows-1252 gives
// "Müller". The result is trimmed, as a key is.
func InUTF8(cell, name string) (other string, ok bool) {
	if name == "" || name == UTF8 || !strings.ContainsFunc(cell, func(r rune) bool { return r >= utf8.RuneSelf }) {
		return "", false
	}
	encoder := named(name).NewEncoder()
	// The last bytes of a character such as "à" may have been read as no-break spaces, and trimmed.
	for trimmed := range utf8.UTFMax {
		raw, err := encoder.String(cell + strings.Repeat("\u00a0", trimmed))
		if err != nil {
			break
		}
		if utf8.ValidString(raw) {
			other = strings.TrimSpace(raw)
			return other, other != ""
		}
	}
	return "", false
}
