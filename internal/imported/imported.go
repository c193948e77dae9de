// Package imported defines how a record marks a key that idemctl import took from another system.
// This is a stored format (docs/format.md).
package imported

import (
	"strconv"

	"github.com/idembolt/idem/internal/convention/note"
)

// Kind is the kind of such records.
const Kind = "imported"

// Failure returns the error of a completed record whose HTTP status reports one, or "". HTTP replays such a response like any
// other, but for every other caller it is a failure.
func Failure(text string) string {
	if status := note.Status(text); status >= 400 {
		return "it failed with HTTP status " + strconv.Itoa(status) + " before it was imported"
	}
	return ""
}
