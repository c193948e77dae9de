// Package items reads lists of work items and derives their keys.
package items

import (
	"crypto/sha256"
	"encoding/hex"
	"strings"
	"unicode"
	"unicode/utf8"
)

// These are part of the format, so they do not follow the limits of idem.Key.
const (
	maxID     = 255
	hashMark  = "#sha256:"
	maxPrefix = maxID - len(hashMark) - 2*sha256.Size
)

// ID returns the id of a non-empty item's key. An item that is a valid id is its own. Any other gets a readable prefix and
// its hash, as does one that could be mistaken for such an id.
//
// This is a stored format (docs/jobs-reference.md): a change would run completed items again.
func ID(item string) string {
	if len(item) <= maxID && utf8.ValidString(item) && !strings.ContainsFunc(item, unicode.IsControl) && !strings.Contains(item, hashMark) {
		return item
	}
	prefix := strings.Map(func(r rune) rune {
		if r == utf8.RuneError || unicode.IsControl(r) {
			return '?'
		}
		return r
	}, item[:min(len(item), maxPrefix)])
	sum := sha256.Sum256([]byte(item))
	return prefix + hashMark + hex.EncodeToString(sum[:])
}
