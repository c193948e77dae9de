package run

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/idembolt/idem/internal/engine/item"
	"github.com/idembolt/idem/internal/engine/pagewalk"
	"github.com/idembolt/idem/internal/engine/storage"
)

// get looks up a key within the table's bounds, so a miss must have a neighbour on both sides.
func (t *Table) get(root pagewalk.Bucket, key []byte) ([]byte, error) {
	b, err := t.Below(root)
	if err != nil {
		return nil, err
	}
	b.Owns = t.ownsCached
	it, err := b.Get(key, func(it pagewalk.Item) bool { return item.IsWhole(it.Key, it.Value) })
	return it.Value, t.corrupt(err)
}

func (t *Table) corrupt(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%w: table %d: %w", storage.ErrCorrupt, t.ID, err)
}

// Below returns the bucket of the table's items, given the root of the file. To detect the leaves
// of other buckets, set its Owns.
func (t *Table) Below(root pagewalk.Bucket) (pagewalk.Bucket, error) {
	b, err := root.Bucket(bucketItems)
	if err == nil {
		b, err = b.Bucket(idKey(t.ID))
	}
	if err == nil && !b.Exists() {
		return b, fmt.Errorf("table %d: %w", t.ID, ErrGone)
	}
	b.First = []byte(t.First)
	return b, t.corrupt(err)
}

// KeyIntact reports whether an item of the table has its original key, even if its value is corrupt.
func (t *Table) KeyIntact(root pagewalk.Bucket, key, value []byte) bool {
	root.WillRead(value)
	if item.IsWhole(key, value) {
		return true
	}
	if f := t.load(root); len(key) == 0 || len(f) == 0 || !f.has(hash(key)) {
		return false
	}
	other := bytes.Clone(key) // the filter passes one wrong key in a hundred
	for bit := range 8 * len(key) {
		other[bit/8] ^= 1 << (bit % 8)
		if item.IsWhole(other, value) {
			return false
		}
		other[bit/8] = key[bit/8]
	}
	return true
}

// load returns the filter, which it reads once.
func (t *Table) load(root pagewalk.Bucket) filter {
	if f := t.filter.Load(); f != nil {
		return *f
	}
	return t.keep(t.readFilter(root))
}

// keep keeps a copy of the filter in memory.
func (t *Table) keep(f filter) filter {
	kept := slices.Clone(f)
	t.filter.Store(&kept)
	return kept
}

// readFilter returns a filter that passes every key if the stored one is corrupt or belongs to
// another table. It is valid within the transaction.
func (t *Table) readFilter(root pagewalk.Bucket) filter {
	filters, err := root.Bucket(bucketFilters)
	if err != nil {
		return nil
	}
	it, err := filters.Get(idKey(t.ID), nil)
	if f := decodeFilter(it.Value); err == nil && f.has(hash([]byte(t.First))) && f.has(hash([]byte(t.Last))) {
		return f
	}
	return nil
}

// fewTables is the size up to which several runs usually share a group of the routing filter.
const fewTables = 16

// keepsFilters reports whether the filters of the run's tables are worth their memory. A routing
// filter lets hardly any key through to a large run that lacks it.
func (r *Run) keepsFilters() bool { return !r.IsRouted() || len(r.Tables) <= fewTables }

// passes reports whether a table of the newest run in s is worth a search for the key. If the
// routing filter leaves no other run, reading the table's filter would seldom save that search.
func (q *query) passes(root pagewalk.Bucket, s Set, t *Table) bool {
	if s[0].keepsFilters() {
		return t.load(root).has(q.hash)
	}
	return len(q.skip(s[1:])) == 0 || t.readFilter(root).has(q.hash)
}
