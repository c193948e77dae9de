package result

import (
	"strings"

	"github.com/idembolt/idem"
)

// ChunkTag returns the text by which the keys of chunks name the record that they belong to.
func ChunkTag(owner idem.Key) string { return keyPrefix(owner) }

// ChunkOwner returns the ChunkTag in the key of a chunk, and the key prefix of all chunks of the same value. It reports false for another key.
func ChunkOwner(chunk idem.Key) (tag, value string, ok bool) {
	if _, _, ok := ParseChunkKey(chunk); !ok {
		return "", "", false
	}
	text := chunk.String()
	return mark + strings.Split(chunk.ID, mark)[1] + mark, text[:strings.LastIndex(text, mark)+len(mark)], true
}
