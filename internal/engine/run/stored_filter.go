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

// StoredFilter returns the stored form of the table's filter.
func (t *Table) StoredFilter(root pagewalk.Bucket) []byte { return t.load(root).encode() }

// Matcher decodes a stored filter. An empty or corrupt one matches every key.
func Matcher(stored []byte) func(key []byte) bool {
	f := decodeFilter(stored)
	return func(key []byte) bool { return f.has(hash(key)) }
}

// HasFilter reports whether the table's stored filter is usable.
func (t *Table) HasFilter(root pagewalk.Bucket) bool { return len(t.readFilter(root).words) > 0 }

// FilterBucket returns the name of the bucket of filters.
func FilterBucket() []byte { return bucketFilters }
