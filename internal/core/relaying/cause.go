package relaying

import (
	"slices"
	"strings"
	"unicode"
)

// Parked is the message with which every relay logs a parked event.
const Parked = "outbox: an event is parked"

// NotSent precedes the text of an earlier failure, if a publisher holds an event back because of it.
const NotSent = "not sent, after an earlier failure: "

// CauseChanged reports whether the latest failure of an event has another cause than the stored
// one. That is so if it has a word that the stored text lacks, and the previous failure had that
// word too. What differs in each attempt, such as a request ID, is therefore no change, and nor are
// two failures that alternate. An empty previous means that it is unknown.
func CauseChanged(stored, previous, latest string) bool {
	if latest == stored {
		return false
	}
	known, repeated := words(stored), words(previous)
	return slices.ContainsFunc(words(latest), func(word string) bool {
		return !slices.Contains(known, word) && (previous == "" || slices.Contains(repeated, word))
	})
}

// words returns those of an error that can name a cause: status codes, and words without digits.
// Addresses and durations are left out, because they can repeat by chance.
func words(text string) (found []string) {
	const joiners = ".:-_"
	separates := func(r rune) bool {
		return !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune(joiners, r)
	}
	for word := range strings.FieldsFuncSeq(strings.ReplaceAll(text, NotSent, ""), separates) {
		word = strings.Trim(word, joiners)
		isStatus := len(word) == 3 && strings.TrimFunc(word, unicode.IsDigit) == ""
		if isStatus || word != "" && !strings.ContainsFunc(word, unicode.IsDigit) {
			found = append(found, word)
		}
	}
	return found
}
