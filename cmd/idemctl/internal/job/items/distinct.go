package items

import (
	"cmp"
	"fmt"
	"hash/maphash"
	"iter"
	"slices"
)

// firstRow stands for the first row with a key. The seed of the hashes is random, so a collision of keys, which is reported as a
// conflict, does not recur.
type firstRow struct {
	key          uint64
	values, line uint32
}

// Distinct ends rows with an error at one that has the key of an earlier row but other values, since only one of them would run.
// If the values are equal too, it sets SameAs.
func Distinct(rows iter.Seq2[Row, error]) iter.Seq2[Row, error] {
	return func(yield func(Row, error) bool) {
		seen := make([][]firstRow, 4096) // sorted by key; a map takes twice the memory
		var hash maphash.Hash
		for row, err := range rows {
			hash.Reset()
			for _, part := range row.Used {
				maphash.WriteComparable(&hash, len(part.Data))
				_, _ = hash.Write(part.Data)
			}
			this := firstRow{maphash.String(hash.Seed(), row.Key), uint32(hash.Sum64()), uint32(row.Line)}
			shard := &seen[this.key%uint64(len(seen))]
			if i, found := slices.BinarySearchFunc(*shard, this, func(a, b firstRow) int { return cmp.Compare(a.key, b.key) }); !found {
				*shard = slices.Insert(*shard, i, this)
			} else if earlier := (*shard)[i]; err == nil && earlier.values != this.values {
				err = fmt.Errorf("%w: line %d: the key %.60q is also in line %d, with other values: "+
					"remove one of the rows, or add a column to --key, which runs finished rows again",
					ErrInvalid, row.Line, row.Key, earlier.line)
			} else if err == nil {
				row.SameAs = int(earlier.line)
			}
			if !yield(row, err) || err != nil {
				return
			}
		}
	}
}
