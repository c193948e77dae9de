package engine

import (
	"errors"
	"hash/maphash"
	"math"
	"slices"
	"time"

	"github.com/idembolt/idem/internal/engine/boltfile"
	"github.com/idembolt/idem/internal/engine/checked"
	"github.com/idembolt/idem/internal/engine/clock"
	"github.com/idembolt/idem/internal/engine/item"
	"github.com/idembolt/idem/internal/engine/pagewalk"
	"github.com/idembolt/idem/internal/engine/run"
)

// treeLevel is the position of the tree relative to the indexes of a run.Set.
const treeLevel = -1

func treeBuckets(root pagewalk.Bucket, runs run.Set) (items, index pagewalk.Bucket, err error) {
	items, err = readTree(root, runs).bucket(bucketTree)
	index, indexErr := readTree(root, runs).bucket(bucketExpiry)
	return items, index, errors.Join(err, indexErr)
}

// treeIsSound reports whether the tree is whole and matches its index.
func treeIsSound(root pagewalk.Bucket, runs run.Set) bool {
	items, index, err := treeBuckets(root, runs)
	if err != nil || items.Verify() != nil || index.Verify() != nil {
		return false
	}
	seed, sum := maphash.MakeSeed(), uint64(0)
	holes := walkWhole(items, LostRange{}, func(it pagewalk.Item) { sum += maphash.Bytes(seed, due{item.Expires(it.Value), it.Key}.encode()) })
	index.Walk(nil, func(entry pagewalk.Item) bool { sum -= maphash.Bytes(seed, entry.Key); return true }, func(pagewalk.Damage) bool { return false })
	return len(holes) == 0 && sum == 0
}

// treeAndIndex rebuilds the expiry index, and the tree if it is corrupt.
func (r *rebuild) treeAndIndex() error {
	b, index, err := treeBuckets(r.pages.Root(), r.runs)
	if err != nil {
		return err
	}
	items, holes := readWhole(b)
	if short := r.tree.state.items - tallyOf(items).items; len(holes) > 0 || short > 0 || b.Verify() != nil {
		r.loseFromTree(index, items, holes, short)
		items = r.adopt(items)
		if err := r.replace(bucketTree, items); err != nil {
			return err
		}
	}
	sum := tallyOf(items)
	r.tree.state.items, r.tree.state.bytes = sum.items, sum.bytes
	for i, it := range items {
		r.tree.keys.add(it.Key)
		items[i] = pagewalk.Item{Key: due{item.Expires(it.Value), it.Key}.encode()}
	}
	return r.replace(bucketExpiry, newestByKey(items))
}

func tallyOf(items []pagewalk.Item) (sum tally) {
	for _, it := range items {
		if !item.IsRemoval(it.Value) {
			sum = sum.plus(tally{1, int64(len(it.Value))})
		}
	}
	return sum
}

// loseFromTree records the keys that only the index still has. If the index cannot account for the short items, every key in a
// hole may be lost.
func (r *rebuild) loseFromTree(index pagewalk.Bucket, items []pagewalk.Item, holes []hole, short int64) {
	var named LostRange
	complete := true
	index.Walk(nil, func(entry pagewalk.Item) bool {
		if d, err := decodeDue(entry.Key); err == nil && !containsKey(items, d.key) {
			named.Keys, named.Until = append(named.Keys, string(d.key)), clock.FromMicros(max(d.at, clock.Micros(named.Until)))
		}
		return true
	}, func(pagewalk.Damage) bool { complete = false; return true })
	if len(named.Keys) > 0 {
		r.lose(named, treeLevel)
	}
	if !complete || int64(len(named.Keys)) < short {
		for _, h := range holes {
			h.Until = r.latestExpiry(items)
			r.lose(h.LostRange, treeLevel)
		}
	}
}

// latestExpiry bounds the expiry of lost items that left no record of their own.
func (r *rebuild) latestExpiry(survivors []pagewalk.Item) time.Time {
	latest := clock.Micros(r.tree.now)
	for until := range r.db.census.copy() {
		latest = max(latest, until)
	}
	for _, it := range survivors {
		latest = max(latest, item.Expires(it.Value))
	}
	return clock.FromMicros(latest)
}

// table replaces a table with one of its whole items.
func (r *rebuild) table(t *run.Table) error {
	level := slices.IndexFunc(r.runs, func(in *run.Run) bool { return slices.Contains(in.Tables, t) })
	if level < 0 {
		return boltfile.ErrRollback // merged since the survey
	}
	b, err := t.Below(r.pages.Root())
	if err != nil {
		return err
	}
	items, holes := readWhole(b)
	if len(items) != t.Items {
		r.loseFromTable(t, level, items, holes)
		items = r.adopt(items)
	}
	old := r.runs[level]
	at := slices.Index(old.Tables, t)
	out := &tableWriter{tx: r.tx, run: &run.Run{ID: old.ID, After: old.After, Tables: old.Tables[:at]}}
	for _, it := range items {
		if key := string(it.Key); key > old.After && key >= t.First && key <= t.Last {
			if err := out.put(it.Key, it.Value, item.IsRemoval(it.Value)); err != nil {
				return err
			}
		}
	}
	if err := errors.Join(out.close(), t.Drop(r.tx)); err != nil {
		return err
	}
	out.run.Tables = slices.Concat(out.run.Tables, old.Tables[at+1:])
	r.runs = slices.Clone(r.runs)
	if r.runs[level] = out.run; len(out.run.Tables) == 0 {
		r.runs = slices.Delete(r.runs, level, level+1)
	}
	return r.runs.Save(r.tx)
}

// loseFromTable records the keys in a table's holes that its filter matches.
func (r *rebuild) loseFromTable(t *run.Table, level int, items []pagewalk.Item, holes []hole) {
	until := clock.FromMicros(t.Ends[8])
	if t.Ends[8] == math.MaxInt64 {
		until = r.latestExpiry(items)
	}
	if len(holes) == 0 {
		holes = []hole{{}} // they could be anywhere
	}
	for _, h := range holes {
		h.From, h.Until, h.Filter = max(h.From, t.First, r.runs[level].After+"\x00"), until, t.StoredFilter(checked.Root(r.tx))
		if h.To == "" || h.To > t.Last {
			h.To = t.Last + "\x00"
		}
		if it := h.only; it.Key != nil && h.spans(it.Key) && t.KeyIntact(checked.Root(r.tx), it.Key, it.Value) {
			h.Keys, h.Filter = []string{string(it.Key)}, nil
		}
		if h.From < h.To {
			r.lose(h.LostRange, level)
		}
	}
}

// lose records a range that a level has lost. It spares keys that survive there or in a newer level, and outlasts older items.
func (r *rebuild) lose(lost LostRange, level int) {
	lost = lost.prepared()
	var known []string
	meet := func(key, value []byte, current bool) {
		if !current {
			lost.outlast(key, value)
		} else if lost.covers(key) {
			known = append(known, string(key))
		}
	}
	for _, it := range r.levels.allInMemory() {
		meet(it.Key, it.Value, !it.InFile && (level != treeLevel || it.Version > r.doubtful))
	}
	items, _, _ := treeBuckets(r.pages.Root(), r.runs) // an unreadable bucket is empty, and spares nothing
	walkWhole(items, lost, func(it pagewalk.Item) { meet(it.Key, it.Value, true) })
	for i, in := range r.runs {
		for _, t := range in.Tables {
			if b, err := t.Below(r.pages.Root()); err == nil && t.Last >= lost.From && (lost.To == "" || t.First < lost.To) {
				walkWhole(b, lost, func(it pagewalk.Item) { meet(it.Key, it.Value, i <= level && string(it.Key) > in.After) })
			}
		}
	}
	if lost.Except = sortedSet(known); !lost.isEmpty() {
		r.lost = append(r.lost, lost)
	}
}
