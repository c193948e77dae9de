package batch

import (
	"bytes"
	"slices"

	"github.com/idembolt/idem/internal/engine/boltfile"
	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/memtable"
	"github.com/idembolt/idem/internal/engine/pagewalk"
	"github.com/idembolt/idem/internal/engine/view"
	"github.com/idembolt/idem/internal/engine/wal"
	"github.com/idembolt/idem/internal/engine/writer"
)

// denseChanges is the size from which a batch can fill several pages.
const denseChanges = 64

// IsEmpty reports whether the batch changes no item.
func (b *Batch) IsEmpty() bool { return len(b.order) == 0 }

// Len returns how many items the batch changes.
func (b *Batch) Len() int { return len(b.order) }

// Append makes the batch durable in the journal, and then visible.
func (b *Batch) Append(log *wal.Log) error {
	if err := log.CheckIdentity(); err != nil {
		return err
	}
	w := b.w
	w.CountMoves.Begin()
	active, counts := w.Current().Active, w.TakeCounts(false)
	record := wal.Batch{State: format.EncodeBatchState(w.Stored().Version, b.State, b.census, counts), Entries: b.entries()}
	if record.Size() >= log.Room() { // counts are best effort: these are lost in a crash
		record.State = format.EncodeBatchState(w.Stored().Version, b.State, b.census, format.Counts{})
	}
	active.Counts.Add(counts, w.Counter)
	w.CountMoves.End()
	if err := log.Append(record); err != nil {
		return err
	}
	w.Observe(b.keys(), nil, func() { b.addTo(active, record.Entries) })
	return nil
}

// RunWriter adds sorted items to the runs in one transaction, with their census and the state after
// them. It returns how many pages of the tree it has rewritten.
type RunWriter func([]memtable.Item, format.Census, format.State) (pages int64, err error)

// CommitAsRun is Commit through write. The batch must change only items.
func (b *Batch) CommitAsRun(write RunWriter) (err error) {
	items := make([]memtable.Item, len(b.order))
	for i, st := range b.order {
		items[i] = memtable.Item{Key: st.key, Entry: memtable.Entry{Version: st.Version, Value: st.Value, NewKey: st.newKey}}
	}
	slices.SortFunc(items, func(a, b memtable.Item) int { return bytes.Compare(a.Key, b.Key) })
	b.w.Observe(b.keys(), nil, func() { b.Pages, err = write(items, b.census, b.State) })
	return err
}

func (b *Batch) addTo(segment *view.Segment, entries []wal.Entry) {
	for _, e := range entries {
		segment.Add(e)
	}
	segment.Census.AddAll(b.census)
	segment.Last.Store(new(b.State))
}

// Commit makes the batch one transaction of the file, and reports whether it needed one. The pending counts join it if withCounts
// is set.
func (b *Batch) Commit(withCounts bool) (committed bool, err error) {
	w := b.w
	if len(b.order)+len(b.User.List) == 0 && !b.skips {
		return false, nil
	}
	kind := writer.Ordinary
	if b.Frequent || len(b.User.List) > 0 { // the journal never takes a change of a bucket
		kind = writer.Frequent
	}
	var counts format.Counts
	var l *view.View // which only a commit can change, but for the segments
	w.Observe(b.keys(), b.User.buckets(), func() {
		err = w.Update(kind, func(tx *format.Tx) error {
			l = w.Current()
			if err := b.apply(tx, b.changes(l)); err != nil {
				return err
			}
			if withCounts { // not earlier, or a divided batch would lose them, and not again after a repair
				counts, withCounts = w.TakeCounts(false), false
			}
			return w.ApplyCounts(tx, counts)
		}, func() { b.stepAside(l) })
	})
	return err == nil, err
}

func (b *Batch) apply(tx *format.Tx, changes []format.Change) error {
	if err := b.reserve(tx, changes); err != nil {
		return err
	}
	if isDense(tx.Tree.Items.Committed, changes) {
		tx.Tree.Items.Raw.FillPercent = format.IndexFill
	}
	for i, c := range changes {
		if b.Divisible && tx.EndsBefore(c.Key) {
			b.Pages = tx.Pages() * int64(len(changes)) / int64(i) // an estimate, which sizes the next batch
			return format.ErrDivide
		}
		if err := tx.Tree.Apply(&c); err != nil {
			return err
		}
	}
	if err := tx.Tree.Index(); err != nil { // its pages count too
		return err
	}
	b.Pages = tx.Pages()
	if err := b.User.apply(tx.Raw); err != nil {
		return err
	}
	tx.State.Follow(b.State)
	return b.census.Apply(tx.Raw, b.w.Clock)
}

// isDense reports whether the tree has fewer than two keys per change in the range of sorted changes, as when a command works through
// the store in order. Nothing would fill the half-empty pages that bbolt leaves behind them. Scattered keys need that room.
func isDense(tree pagewalk.Bucket, changes []format.Change) bool {
	if len(changes) < denseChanges {
		return false
	}
	stored, last := tree.Cursor(changes[0].Key), changes[len(changes)-1].Key
	for range 2 * len(changes) {
		it, err := stored.Next()
		if err != nil {
			return false // a change that needs the corrupt page reports it
		}
		if it.Key == nil || bytes.Compare(it.Key, last) > 0 {
			return true
		}
	}
	return false
}

// changes returns the changes as the tree takes them, sorted by key.
func (b *Batch) changes(l *view.View) []format.Change {
	changes := make([]format.Change, len(b.order))
	for i, st := range b.order {
		changes[i] = format.Change{
			Key: st.key, Value: st.Value, Version: st.Version, NewKey: st.newKey, Damaged: st.damaged,
			Hides: st.Value == nil && l.Hides(st.key),
		}
	}
	slices.SortFunc(changes, func(a, b format.Change) int { return bytes.Compare(a.Key, b.Key) })
	return changes
}

// stepAside takes what the file has newer now out of the way of readers.
func (b *Batch) stepAside(l *view.View) {
	b.w.AddToCensus(b.census)
	for _, st := range b.order {
		if _, ok := l.InMemory(st.key); ok {
			l.Active.Put(st.key, memtable.Entry{Version: st.Version, InFile: true})
		}
	}
}

// grows reports whether the batch has anything that could as well not be there.
func (b *Batch) grows() bool {
	for _, st := range b.order {
		if st.newKey && st.Value != nil {
			return true
		}
	}
	return b.User.grows()
}

// reserve allocates space for what the batch adds to the file. New keys leave the whole reserve, so that running attempts can finish.
func (b *Batch) reserve(tx *format.Tx, changes []format.Change) error {
	size := b.User.size()
	for _, c := range changes {
		if c.Value != nil || c.Hides {
			size += format.TreeBytes(c.Key, c.Value)
		}
	}
	switch err := b.w.File.Reserve(tx.Raw, size); {
	case err == nil:
		return nil
	case b.Housekeeping && len(changes) == 0:
		return b.reserveForHousekeeping(tx.Raw)
	case b.grows():
		return err
	}
	for _, c := range changes {
		if old := tx.Tree.Items.Get(c.Key); old != nil {
			size -= format.TreeBytes(c.Key, old)
		}
	}
	if size <= 0 {
		return nil
	}
	return b.w.File.Allocate(tx.Raw, size, boltfile.LeaveHalf)
}
