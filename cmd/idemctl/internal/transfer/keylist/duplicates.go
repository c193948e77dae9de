package keylist

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"fmt"
	"hash/crc32"
	"slices"

	"github.com/idembolt/idem"
)

// keyIndex finds duplicate keys with 20 bytes per row. It is divided by hash so that growing copies little.
type keyIndex [256][]indexEntry

type indexEntry struct {
	key           [12]byte
	outcome, line uint32
}

func (x *keyIndex) add(rec *idem.Record, line int) {
	key := sha256.Sum256([]byte(rec.Key.String()))
	outcome := crc32.Update(crc32.ChecksumIEEE(rec.Value), crc32.IEEETable, fmt.Append(nil, rec.State, rec.Note, rec.ExpiresAt.Unix()))
	x[key[0]] = append(x[key[0]], indexEntry{[12]byte(key[1:]), outcome, uint32(line)})
}

// duplicate is a row whose key an earlier row has.
type duplicate struct {
	line, first uint32
	differs     bool
}

// duplicates returns them in the order of their lines.
func (x *keyIndex) duplicates() (found []duplicate) {
	for _, entries := range x {
		slices.SortFunc(entries, func(a, b indexEntry) int {
			return cmp.Or(bytes.Compare(a.key[:], b.key[:]), cmp.Compare(a.line, b.line))
		})
		var first indexEntry
		for i, e := range entries {
			if i == 0 || e.key != first.key {
				first = e
			} else {
				found = append(found, duplicate{e.line, first.line, e.outcome != first.outcome})
			}
		}
	}
	slices.SortFunc(found, func(a, b duplicate) int { return cmp.Compare(a.line, b.line) })
	return found
}
