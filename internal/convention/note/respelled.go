package note

import "strings"

// respelledNote ends the note of a record that idemctl each has copied to another spelling of its key. It is a stored format.
const respelledNote = "copied to a respelled key"

// MarkRespelled returns the note for a record whose copy now stands for its row.
func MarkRespelled(note string) string {
	if note = UnmarkRespelled(note); note == "" {
		return respelledNote
	}
	return note + "; " + respelledNote
}

// IsRespelled reports whether a note has the mark of MarkRespelled.
func IsRespelled(note string) bool { return strings.HasSuffix(note, respelledNote) }

// UnmarkRespelled is the inverse of MarkRespelled.
func UnmarkRespelled(note string) string {
	if note == respelledNote {
		return ""
	}
	return strings.TrimSuffix(note, "; "+respelledNote)
}
