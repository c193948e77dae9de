package recovery

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/item"
	"github.com/idembolt/idem/internal/engine/pagewalk"
)

// countWhole returns the number of items in a bucket, or -1 if any page or item is corrupt.
func countWhole(b pagewalk.Bucket) (n int) {
	if b.Verify() != nil || len(walkWhole(b, format.LostRange{}, func(pagewalk.Item) { n++ })) > 0 {
		return -1
	}
	return n
}

// hole is a corrupt part of a bucket, bounded by the whole items around it.
type hole struct {
	format.LostRange
	only pagewalk.Item // set if the part is a single item of a sound leaf
}

// walkWhole visits the whole items within the bounds of a range, including those of corrupt leaves, and returns the corrupt parts.
func walkWhole(b pagewalk.Bucket, within format.LostRange, visit func(pagewalk.Item)) (holes []hole) {
	var last []byte
	open := false
	corrupt := func(it pagewalk.Item) {
		if open {
			holes[len(holes)-1].only = pagewalk.Item{}
		} else {
			holes, open = append(holes, hole{format.LostRange{From: string(last) + "\x00"}, it}), true
		}
	}
	b.Walk([]byte(within.From), func(it pagewalk.Item) bool {
		if !item.IsWhole(it.Key, it.Value) {
			corrupt(it)
			return true
		}
		if open {
			holes[len(holes)-1].To, open = string(it.Key), false
		}
		if last = it.Key; within.Spans(it.Key) {
			visit(it)
		}
		return within.To == "" || string(it.Key) < within.To
	}, func(d pagewalk.Damage) bool {
		corrupt(pagewalk.Item{})
		for _, it := range d.Remains {
			if within.Spans(it.Key) && item.IsWhole(it.Key, it.Value) {
				visit(it)
			}
		}
		return true
	})
	return holes
}

// readWhole returns the whole items of a bucket in key order, and its corrupt parts.
func readWhole(b pagewalk.Bucket) (items []pagewalk.Item, holes []hole) {
	holes = walkWhole(b, format.LostRange{}, func(it pagewalk.Item) { items = append(items, it) })
	return newestByKey(items), holes
}

// newestByKey sorts items and keeps the highest version of each key.
func newestByKey(items []pagewalk.Item) []pagewalk.Item {
	slices.SortFunc(items, func(a, b pagewalk.Item) int {
		return cmp.Or(bytes.Compare(a.Key, b.Key), cmp.Compare(item.Version(b.Value), item.Version(a.Value)))
	})
	return slices.CompactFunc(items, func(a, b pagewalk.Item) bool { return bytes.Equal(a.Key, b.Key) })
}

func containsKey(sorted []pagewalk.Item, key []byte) bool {
	_, found := slices.BinarySearchFunc(sorted, key, func(it pagewalk.Item, key []byte) int { return bytes.Compare(it.Key, key) })
	return found
}

// adopt adds the items of orphaned leaves that the new lost ranges cover, because their pages are about to be freed. Nothing proves
// them current, so they answer only after an operator has accepted the loss.
func (r *rebuild) adopt(items []pagewalk.Item) []pagewalk.Item {
	added := r.lost[len(r.levels.Lost):]
	for _, id := range r.orphans {
		walkWhole(r.pages.At(id), format.LostRange{}, func(it pagewalk.Item) {
			if it.Page != id || !added.Covers(it.Key) || item.Version(it.Value) > r.tx.State.Version {
				return
			}
			items = append(items, it)
			for i := range added {
				added[i].Outlast(it.Key, it.Value)
			}
		})
	}
	return newestByKey(items)
}
