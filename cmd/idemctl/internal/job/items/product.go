package items

import (
	"iter"
	"slices"
	"strings"

	"github.com/idembolt/idem"
)

var escapeValue = strings.NewReplacer("%", "%25", ":", "%3A")

// CombinedID returns the id of one item from each of several lists: their ID after joining them with ":", with "%25" and "%3A"
// for "%" and ":" within them. Like ID, it is a stored format.
func CombinedID(values []string) string {
	escaped := make([]string, len(values))
	for i, value := range values {
		escaped[i] = escapeValue.Replace(value)
	}
	return idem.IDFor(strings.Join(escaped, ":"))
}

// Combine yields first with every combination of one item from each list. The last list varies fastest.
func Combine(first []string, lists [][]string) iter.Seq[[]string] {
	return func(yield func([]string) bool) {
		if len(lists) == 0 {
			yield(first)
			return
		}
		for _, item := range lists[0] {
			for values := range Combine(append(slices.Clip(first), item), lists[1:]) {
				if !yield(values) {
					return
				}
			}
		}
	}
}
