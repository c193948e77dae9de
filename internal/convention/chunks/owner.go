package chunks

import (
	"strings"

	"github.com/idembolt/idem"
)

// Tag returns the text by which the keys of chunks name the record that they belong to.
func Tag(owner idem.Key) string { return keyPrefix(owner) }

// Owner returns the Tag in the key of a chunk, and the key prefix of all chunks of the same value. It reports false for another key.
func Owner(chunk idem.Key) (tag, value string, ok bool) {
	if _, _, ok := Parse(chunk); !ok {
		return "", "", false
	}
	text := chunk.String()
	return mark + strings.Split(chunk.ID, mark)[1] + mark, text[:strings.LastIndex(text, mark)+len(mark)], true
}
