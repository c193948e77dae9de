package run

import "github.com/idembolt/idem/internal/engine/pagewalk"

// FilterOf returns the stored form of a filter of the keys.
func FilterOf(keys []string) []byte {
	hashes := make([]uint64, len(keys))
	for i, key := range keys {
		hashes[i] = hash([]byte(key))
	}
	return newFilter(hashes).encode()
}

// Matcher decodes a stored filter. An empty or corrupt one matches every key.
func Matcher(stored []byte) func(key []byte) bool {
	f := decodeFilter(stored)
	return func(key []byte) bool { return f.has(hash(key)) }
}

// HasFilter reports whether the table's stored filter is usable.
func (t *Table) HasFilter(root pagewalk.Bucket) bool { return len(t.readFilter(root)) > 0 }
