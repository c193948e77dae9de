// Package imported defines how a record marks a key that idemctl import took from another system.
// This is a stored format (docs/format.md).
package imported

import (
	"strconv"
	"strings"
)

// Kind is the kind of such records.
const Kind = "imported"

const statusNote = "imported with HTTP status "

// Note returns the note of a record with an HTTP status, which is 0 if unknown. The status is not part of the value,
// so that every caller can read that.
func Note(status int) string {
	if status == 0 {
		return "imported"
	}
	return statusNote + strconv.Itoa(status)
}

// Status is the inverse of Note.
func Status(note string) int {
	text, found := strings.CutPrefix(note, statusNote)
	text, _, _ = strings.Cut(text, ";") // see kind.MarkRespelled
	if status, _ := strconv.Atoi(text); found && ValidStatus(status) {
		return status
	}
	return 0
}

// ValidStatus reports whether status is that of a final HTTP response.
func ValidStatus(status int) bool { return status >= 200 && status <= 599 }

// Failure returns the error of a completed record whose HTTP status reports one, or "". HTTP replays such a response like any
// other, but for every other caller it is a failure.
func Failure(note string) string {
	if status := Status(note); status >= 400 {
		return "it failed with HTTP status " + strconv.Itoa(status) + " before it was imported"
	}
	return ""
}
