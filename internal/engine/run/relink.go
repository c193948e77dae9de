package run

import (
	"math"
	"slices"

	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/checked"
	"github.com/idembolt/idem/internal/engine/item"
	"github.com/idembolt/idem/internal/engine/pagewalk"
)

// Linked reports whether the bucket that lists the tables is sound, and has every table of the catalog.
func Linked(tx *bolt.Tx, root pagewalk.Bucket) bool {
	list, err := root.Bucket(bucketItems)
	return err == nil && list.Verify() == nil && !slices.ContainsFunc(Unfinished(checked.Root(tx), nil), func(t *Table) bool {
		_, err := t.bucket(root)
		return err != nil
	})
}

// Relink rewrites the bucket that lists the tables, without copying them. It looks for unlisted tables among the orphaned pages.
// A table that it cannot identify becomes empty, which reads as corrupt.
func Relink(tx *bolt.Tx, pages *pagewalk.Pages, orphans []uint64) error {
	if _, err := readCatalog(checked.Root(tx)); err != nil {
		return err
	}
	old, err := pages.Root().Bucket(bucketItems)
	if err != nil {
		return err
	}
	tables, roots := Unfinished(checked.Root(tx), nil), byFirstKey(pages, append(listedRoots(old), orphans...))
	found, owners := make([]pagewalk.Bucket, len(tables)), make(map[uint64]int)
	for i, t := range tables {
		if b, err := t.bucket(pages.Root()); err == nil && b.Verify() == nil {
			found[i] = b
		} else if !t.mayBeInline(checked.Meta(tx).PageSize) {
			if fit := slices.DeleteFunc(slices.Clone(roots[t.First]), t.differsFrom); len(fit) == 1 {
				found[i] = fit[0]
			}
		}
		owners[found[i].Page()]++
	}
	list, err := checked.Replace(tx, bucketItems)
	for i := 0; i < len(tables) && err == nil; i++ {
		b := found[i]
		if b.Page() != 0 && owners[b.Page()] > 1 {
			b = pagewalk.Bucket{}
		}
		err = checked.Graft(list, idKey(tables[i].ID), b)
	}
	return err
}

// listedRoots returns the root pages that a corrupt list still has, under whichever name.
func listedRoots(list pagewalk.Bucket) (roots []uint64) {
	add := func(it pagewalk.Item) bool {
		if it.Nested {
			roots = append(roots, list.Open(it).Page())
		}
		return true
	}
	list.Walk(nil, add, func(d pagewalk.Damage) bool {
		for _, it := range d.Remains {
			add(it)
		}
		return true
	})
	return roots
}

func byFirstKey(pages *pagewalk.Pages, roots []uint64) map[string][]pagewalk.Bucket {
	trees := make(map[string][]pagewalk.Bucket)
	slices.Sort(roots)
	for _, id := range slices.Compact(roots) {
		if it, err := pages.At(id).Cursor(nil).Next(); err == nil {
			trees[string(it.Key)] = append(trees[string(it.Key)], pages.At(id))
		}
	}
	return trees
}

// mayBeInline reports whether bbolt may have stored the table within the list. A page that resembles it is then another bucket's.
func (t *Table) mayBeInline(pageSize int64) bool { return t.Bytes <= pageSize/4 }

// differsFrom reports whether a tree is corrupt or does not match the table's descriptor.
func (t *Table) differsFrom(b pagewalk.Bucket) bool {
	var seen Table
	ends := map[int64]bool{math.MaxInt64: true}
	b.Walk(nil, func(it pagewalk.Item) bool {
		seen.Items, seen.Bytes, seen.Last = seen.Items+1, seen.Bytes+int64(len(it.Key)+len(it.Value)), string(it.Key)
		if item.IsWhole(it.Key, it.Value) {
			ends[item.Expires(it.Value)] = true
		}
		return true
	}, func(pagewalk.Damage) bool { return false })
	return seen.Items != t.Items || seen.Bytes != t.Bytes || seen.Last != t.Last || b.Verify() != nil ||
		slices.ContainsFunc(t.Ends[:], func(end int64) bool { return !ends[end] })
}
