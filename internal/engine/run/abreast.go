package run

import (
	"bytes"
	"slices"

	"github.com/idembolt/idem/internal/engine/pagewalk"
)

// abreast is what the cursors of all runs share while one Merge reads them. They pass through the
// keys together, so two that lead to the same leaf are both in it before the Merge yields its first
// key. That is much cheaper to notice than to ask the filter of every run about every leaf.
type abreast struct {
	leaves  []uint64 // the last one that each cursor has entered
	partial Set      // the runs whose cursors skip what has been merged
	rivals  rivals   // among those
}

// Abreast returns a cursor for each run, from a key onward. s must be all runs of the file, and one
// Merge must read all the cursors. If two tables lead to a leaf, the cursor of either may fail.
func (s Set) Abreast(root pagewalk.Bucket, from []byte) []Source {
	all := &abreast{leaves: make([]uint64, len(s))}
	sources := make([]Source, len(s))
	for i, r := range s {
		if r.After != "" {
			all.partial = append(all.partial, r)
		}
		c := r.Cursor(root, from)
		c.ownerOf = func(t *Table) pagewalk.Owner { return all.owner(t, i, c.from) }
		sources[i] = c
	}
	return sources
}

// owner is Table.Owner for the table of one cursor.
func (a *abreast) owner(t *Table, cursor int, from []byte) pagewalk.Owner {
	o := &tableOwner{table: t}
	return func(root pagewalk.Bucket, first pagewalk.Item) bool {
		// Another cursor may have started beyond such a leaf.
		if bytes.Compare(first.Key, from) < 0 || a.rivals.reaching(a.partial, root, first, t) != nil {
			return o.owns(root, first)
		}
		a.leaves[cursor] = 0
		shared := slices.Contains(a.leaves, first.Page)
		a.leaves[cursor] = first.Page
		return !shared && o.ownsWithoutRival(root, first)
	}
}
