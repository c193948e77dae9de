package naming

import (
	"slices"
	"strings"
)

// IsRelayState reports whether a bucket and a key are named like the bookkeeping of an outbox's
// relay, which holds no event. An application's bucket can have the same names.
func IsRelayState(bucket string, key []byte) bool {
	keys := []string{"run", "inflight", "state", "returned"}
	return strings.HasSuffix(bucket, ".relay") && slices.Contains(keys, string(key))
}
