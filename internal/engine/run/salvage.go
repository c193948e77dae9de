package run

import (
	"cmp"
	"encoding/binary"
	"slices"
)

// Buckets of this package, for a reader that does not use bbolt.
const (
	CatalogBucket = string(catalog)
	ItemsBucket   = "idem.runs"
	FiltersBucket = "idem.filters"
)

// Key returns the key of the table in each of the three buckets.
func (t *Table) Key() string { return string(idKey(t.ID)) }

// FromCatalog returns the runs that the values of the catalog describe, or false if a value is corrupt or the list is missing.
// mirrored is false for format 2.
func FromCatalog(values map[string][]byte, mirrored bool) (Set, bool) {
	list := values[string(keyRuns)]
	if mirrored {
		runs, err := Decode(list, func(key []byte) []byte { return values[string(key)] })
		return runs, list != nil && err == nil
	}
	runs, ok := decodeRuns(list)
	for key, value := range values {
		if len(key) != 8 {
			continue
		}
		t, whole := decodeTable(binary.BigEndian.Uint64([]byte(key)), value)
		ok = ok && whole
		for _, r := range runs {
			if r.ID == t.run {
				r.Tables = append(r.Tables, t)
			}
		}
	}
	for _, r := range runs {
		slices.SortFunc(r.Tables, func(a, b *Table) int { return cmp.Compare(a.First, b.First) })
	}
	return runs, ok
}

// Describe returns the table that a descriptor under an 8-byte key describes, or nil if the value is not one.
func Describe(key, value []byte) *Table {
	if t, ok := decodeTable(binary.BigEndian.Uint64(key), value); ok {
		return t
	}
	return nil
}

// IsFilter reports whether a value is a sound filter.
func IsFilter(value []byte) bool { return len(decodeFilter(value)) > 0 }
