// Package keyid hashes the ids of keys for logs.
package keyid

import (
	"crypto/sha256"
	"encoding/hex"
)

const hashBytes = 6

// Hash returns the id_hash of logs and traces.
func Hash(id string) string {
	sum := sha256.Sum256([]byte(id))
	return hex.EncodeToString(sum[:hashBytes])
}
