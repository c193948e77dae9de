package note

import "strconv"

// This file defines how a record marks a key that idemctl import took from another system.
// This is a stored format (docs/format.md).

// ImportedFailure returns the error of a completed record whose HTTP status reports one, or "". HTTP replays such a response like any
// other, but for every other caller it is a failure.
func ImportedFailure(text string) string {
	if status := Status(text); status >= 400 {
		return "it failed with HTTP status " + strconv.Itoa(status) + " before it was imported"
	}
	return ""
}
