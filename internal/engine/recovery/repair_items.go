package recovery

import (
	"errors"
	"hash/maphash"
	"math"
	"slices"
	"time"

	"github.com/idembolt/idem/internal/engine/boltfile"
	"github.com/idembolt/idem/internal/engine/clock"
	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/item"
	"github.com/idembolt/idem/internal/engine/pagewalk"
	"github.com/idembolt/idem/internal/engine/run"
)

// treeLevel is the position of the tree relative to the indexes of a run.Set.
const treeLevel = -1

func treeBuckets(root pagewalk.Bucket, runs run.Set) (items, index pagewalk.Bucket, err error) {
	items, err = format.ReadTree(root, runs).Bucket(format.BucketTree)
	index, indexErr := format.ReadTree(root, runs).Bucket(format.BucketExpiry)
	return items, index, errors.Join(err, indexErr)
}

// treeIsSound reports whether the tree is whole and matches its index.
func treeIsSound(root pagewalk.Bucket, runs run.Set) bool {
	items, index, err := treeBuckets(root, runs)
	if err != nil || items.Verify() != nil || index.Verify() != nil {
		return false
	}
	seed, sum := maphash.MakeSeed(), uint64(0)
	holes := walkWhole(items, format.LostRange{}, func(it pagewalk.Item) {
		sum += maphash.Bytes(seed, format.Due{At: item.Expires(it.Value), Key: it.Key}.Encode())
	})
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
	if short := r.tx.State.Items - tallyOf(items).Items; len(holes) > 0 || short > 0 || b.Verify() != nil {
		r.loseFromTree(index, items, holes, short)
		items = r.adopt(items)
		if err := r.replace(format.BucketTree, items); err != nil {
			return err
		}
	}
	sum := tallyOf(items)
	r.tx.State.Items, r.tx.State.Bytes = sum.Items, sum.Bytes
	for i, it := range items {
		r.tx.Tree.Keys.Add(it.Key)
		items[i] = pagewalk.Item{Key: format.Due{At: item.Expires(it.Value), Key: it.Key}.Encode()}
	}
	return r.replace(format.BucketExpiry, newestByKey(items))
}

func tallyOf(items []pagewalk.Item) (sum format.Tally) {
	for _, it := range items {
		if !item.IsRemoval(it.Value) {
			sum = sum.Plus(format.Tally{Items: 1, Bytes: int64(len(it.Value))})
		}
	}
	return sum
}

// loseFromTree records the keys that only the index still has. If the index cannot account for the short items, every key in a
// hole may be lost.
func (r *rebuild) loseFromTree(index pagewalk.Bucket, items []pagewalk.Item, holes []hole, short int64) {
	var named format.LostRange
	complete := true
	index.Walk(nil, func(entry pagewalk.Item) bool {
		if d, err := format.DecodeDue(entry.Key); err == nil && !containsKey(items, d.Key) {
			named.Keys, named.Until = append(named.Keys, string(d.Key)), clock.FromMicros(max(d.At, clock.Micros(named.Until)))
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
	latest := clock.Micros(r.tx.Now)
	for until := range r.db.Census.Copy() {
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
	out := &run.Appender{Tx: r.tx.Raw, Run: &run.Run{ID: old.ID, After: old.After, Tables: old.Tables[:at]}}
	for _, it := range items {
		if key := string(it.Key); key > old.After && key >= t.First && key <= t.Last {
			if err := out.Put(it.Key, it.Value, item.IsRemoval(it.Value)); err != nil {
				return err
			}
		}
	}
	if err := errors.Join(out.Close(), t.Drop(r.tx.Raw)); err != nil {
		return err
	}
	out.Run.Tables = slices.Concat(out.Run.Tables, old.Tables[at+1:])
	r.runs = slices.Clone(r.runs)
	if r.runs[level] = out.Run; len(out.Run.Tables) == 0 {
		r.runs = slices.Delete(r.runs, level, level+1)
	}
	return r.runs.Save(r.tx.Raw)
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
		h.From, h.Until, h.Filter = max(h.From, t.First, r.runs[level].After+"\x00"), until, t.StoredFilter(r.tx.Root)
		if h.To == "" || h.To > t.Last {
			h.To = t.Last + "\x00"
		}
		if it := h.only; it.Key != nil && h.Spans(it.Key) && t.KeyIntact(r.tx.Root, it.Key, it.Value) {
			h.Keys, h.Filter = []string{string(it.Key)}, nil
		}
		if h.From < h.To {
			r.lose(h.LostRange, level)
		}
	}
}

// lose records a range that a level has lost. It spares keys that survive there or in a newer level, and outlasts older items.
func (r *rebuild) lose(lost format.LostRange, level int) {
	lost = lost.Prepared()
	var known []string
	meet := func(key, value []byte, current bool) {
		if !current {
			lost.Outlast(key, value)
		} else if lost.Covers(key) {
			known = append(known, string(key))
		}
	}
	for _, it := range r.levels.AllInMemory() {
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
	if lost.Except = format.SortedSet(known); !lost.IsEmpty() {
		r.lost = append(r.lost, lost)
	}
}
