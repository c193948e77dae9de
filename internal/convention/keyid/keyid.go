// Package keyid hashes the ids of keys for logs, and finds a key by either form.
package keyid

import (
	"crypto/sha256"
	"encoding/hex"
	"strings"
)

const hashBytes = 6

// Hash returns the id_hash of logs and traces.
func Hash(id string) string {
	sum := sha256.Sum256([]byte(id))
	return hex.EncodeToString(sum[:hashBytes])
}

// Matches reports whether query is id, id without the @period that idemctl run appends, or its Hash with or without the
// label of a log line. An empty query matches every id.
func Matches(query, id string) bool {
	if query == "" || query == id {
		return true
	}
	query = strings.TrimSpace(query)
	if rest, ok := strings.CutPrefix(id, query); ok && (rest == "" || rest[0] == '@') {
		return true
	}
	hash := strings.TrimPrefix(query, "id_hash=")
	return len(hash) == 2*hashBytes && strings.EqualFold(hash, Hash(id))
}
