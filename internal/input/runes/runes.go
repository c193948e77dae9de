// Package runes classifies characters by fixed versions of Unicode. Use it instead of package
// unicode for whatever reaches a stored key or name, because Go updates its tables.
package runes

import (
	"strings"
	"unicode"
)

// Version is a version of Unicode.
type Version int

const (
	// Unicode15 is the version of Go 1.26, which older records reflect.
	Unicode15 Version = 15
	// Unicode17 is the version of Go 1.27, and of all new records under any Go.
	Unicode17 Version = 17
)

// IsLetter is unicode.IsLetter in this version.
func (v Version) IsLetter(r rune) bool {
	return unicode.Is(letters15, r) || v == Unicode17 && unicode.Is(lettersAdded17, r)
}

// IsDigit is unicode.IsDigit in this version.
func (v Version) IsDigit(r rune) bool {
	return unicode.Is(digits15, r) || v == Unicode17 && unicode.Is(digitsAdded17, r)
}

// ToLower is strings.ToLower in Unicode 17. Later versions add case pairs, but change none.
func ToLower(s string) string {
	return strings.Map(func(r rune) rune {
		if r <= unicode.MaxASCII || unicode.Is(capitals17, r) {
			return unicode.ToLower(r)
		}
		return r
	}, s)
}
