package run

import (
	"errors"
	"fmt"

	"github.com/idembolt/idem/internal/engine/item"
	"github.com/idembolt/idem/internal/engine/pagewalk"
)

// Check compares the items of a table with what is said of them, and reports what is wrong. The error says why the table could not
// be read.
func (t *Table) Check(root pagewalk.Bucket, report func(key []byte, problem error)) error {
	b, err := t.Below(root)
	if err != nil {
		return err
	}
	f := t.readFilter(root)
	if len(f.words) == 0 {
		report(nil, fmt.Errorf("the filter of table %d is damaged: the table is looked into every time", t.ID))
	}
	items, size, first, last := 0, int64(0), "", ""
	b.Walk(nil, func(it pagewalk.Item) bool {
		key, value := it.Key, it.Value
		if items++; items == 1 {
			first = string(key)
		}
		last = string(key)
		size += int64(len(key) + len(value))
		if !f.has(hash(key)) {
			report(key, errors.New("the filter does not know it, so it would not be found"))
		}
		if !item.IsWhole(key, value) {
			report(key, errors.New("its checksum does not match"))
		}
		return true
	}, func(d pagewalk.Damage) bool {
		report(nil, t.corrupt(d.Err))
		return true
	})
	if items != t.Items || size != t.Bytes || first != t.First || last != t.Last {
		report(nil, fmt.Errorf("table %d has %d items of %d bytes from %q to %q, but %d of %d from %q to %q are recorded",
			t.ID, items, size, first, last, t.Items, t.Bytes, t.First, t.Last))
	}
	return nil
}
