package proc

import (
	"crypto/sha256"
	"encoding/base32"
	"strings"
)

// Mark returns the environment entry that identifies the processes which an owner starts for a key. It can be derived from the key's
// record after the owner has died. The name is unique, not the value, so that a nested command keeps the outer mark.
func Mark(owner, key string) string {
	sum := sha256.Sum256([]byte(OfOwner(owner) + "#" + key))
	return "IDEM_RUN_" + base32.StdEncoding.EncodeToString(sum[:10]) + "=1"
}

// Workers are processes, each as its pid and name: "4711 (sleep)".
type Workers []string

// Marked returns the other live processes that have inherited a Mark. It finds only those whose environment the caller may read, and
// none outside Linux.
func Marked(mark string) Workers { return marked(mark) }

// String names the first few.
func (w Workers) String() string {
	const most = 5
	switch {
	case len(w) == 1:
		return "process " + w[0]
	case len(w) > most:
		return "processes " + strings.Join(w[:most], ", ") + " and others"
	}
	return "processes " + strings.Join(w, ", ")
}
