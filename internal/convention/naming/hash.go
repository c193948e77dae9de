package naming

import (
	"crypto/sha256"
	"encoding/hex"
)

const hashBytes = 6

// HashID returns the id_hash of logs and traces.
func HashID(id string) string {
	sum := sha256.Sum256([]byte(id))
	return hex.EncodeToString(sum[:hashBytes])
}
