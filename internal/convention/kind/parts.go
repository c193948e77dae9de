package kind

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
)

// PartMark separates the fields in the id of a chunk.
const PartMark = "·"

// PartTag returns what the ids of all chunks of a key begin with. This is a stored format.
func PartTag(key string) string {
	sum := sha256.Sum256([]byte(key)) // an id may be as long as a key allows
	return PartMark + hex.EncodeToString(sum[:16]) + PartMark
}

// PartsOf returns the kind, which is also the scope, of the chunks that a value may refer to. It reports false if there can be none.
func PartsOf(name string, value []byte) (chunkKind string, ok bool) {
	switch name {
	case Run:
		return RunChunk, bytes.Contains(value, []byte(`"stored"`))
	case HTTP, Imported: // an imported key can be resolved with a response
		return HTTPChunk, isResponse(value)
	}
	return "", false
}
