package items

import (
	"cmp"
	"fmt"
	"hash/maphash"
	"iter"
	"slices"

	"github.com/idembolt/idem/cmd/idemctl/internal/doubt"
)

// SameKey is the doubt about two rows that have one key and differ only in cells that are not used.
const SameKey doubt.Kind = "same-key"

const addToKey = "add a column to --key, which runs finished rows again"

const shardBits = 14

// seed is random, so that no table can be made to collide.
var seed = maphash.MakeSeed()

// firstRow stands for the first row with a key. The seed of the hashes is random, so a collision of keys, which is reported as a
// conflict, does not recur.
type firstRow struct {
	key               uint64
	used, cells, line uint32
}

// rowHash identifies the text of all cells of a row, whether they are used or not.
type rowHash uint64

// add takes the hash of the next cell, or of its name.
func (h *rowHash) add(next uint64) {
	const odd = 0x9e3779b97f4a7c15 // makes the order count
	*h = *h*odd + rowHash(next)
}

// distinct compares each row with the first that has its key, since only that one runs. Other used
// values end the rows with an error, because no single command could stand for both.
func distinct(rows iter.Seq2[Row, error], report *doubt.Report) iter.Seq2[Row, error] {
	return func(yield func(Row, error) bool) {
		seen := make([][]firstRow, 1<<shardBits) // sorted by key; a map takes twice the memory
		for row, err := range rows {
			var used rowHash
			for _, part := range row.Used {
				used.add(maphash.Bytes(seed, part.Data))
			}
			this := firstRow{maphash.String(seed, row.Key), uint32(used), uint32(row.cells), uint32(row.Line)}
			shard := &seen[this.key%uint64(len(seen))]
			if i, found := slices.BinarySearchFunc(*shard, this, func(a, b firstRow) int { return cmp.Compare(a.key, b.key) }); !found {
				*shard = slices.Insert(*shard, i, this)
			} else if err == nil {
				err = (*shard)[i].compare(this, row.Key, report)
			}
			if !yield(row, err) || err != nil {
				return
			}
		}
	}
}

func (first firstRow) compare(later firstRow, key string, report *doubt.Report) error {
	if first.used != later.used {
		return fmt.Errorf("%w: line %d: the key %.60q is also in line %d, with other values: "+
			"remove one of the rows, or %s", ErrInvalid, later.line, key, first.line, addToKey)
	}
	if first.cells != later.cells && !report.AsIs.Has(SameKey) {
		report.Add(doubt.Doubt{
			Kind: SameKey, Line: int(later.line),
			Cause: fmt.Sprintf("the key %.60q is also that of a different row in line %d, and runs only once",
				key, first.line),
			Fix: "if the rows are separate work, " + addToKey,
		})
	}
	return nil
}
