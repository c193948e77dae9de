package writer

import (
	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/boltfile"
	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/memo"
	"github.com/idembolt/idem/internal/engine/view"
)

// Counts do not justify a commit. A process that has nothing else to write adds them to the file's memo, and the next commit of any
// process moves them to their buckets.

// foldAppendices moves a memo with appendices to the buckets. That takes a separate commit, which keeps statistics from failing
// another change for lack of space, and lets bbolt split the pages that have grown. It fails only if the file is no longer usable.
func (w *Writer) foldAppendices() error {
	if !w.Memo().HasAppendices() || w.File.IsShort() {
		return nil
	}
	err := w.Repairing(0, func() error {
		return w.UpdateOnce(Bulk, func(tx *format.Tx) error { return w.ApplyCounts(tx, w.Memo().All(w.Counter)) }, nil)
	})
	if boltfile.IsLocal(err) {
		return nil
	}
	return boltfile.UnlessNoSpace(err)
}

// ApplyCounts adds counts to the file, except those of items that are gone.
func (w *Writer) ApplyCounts(tx *format.Tx, c format.Counts) error {
	l := w.Current()
	return w.Affordable(tx.Raw, c).Apply(tx, w.Counter, func(key []byte) bool { return l.Hides(key) || tx.Tree.Items.Get(key) != nil })
}

// Affordable returns the counts, or none if they would use up the reserve. They are best effort.
func (w *Writer) Affordable(tx *bolt.Tx, c format.Counts) format.Counts {
	var size int64
	for key, counts := range c.Keys {
		size += 2 * int64(len(key)+len(counts)+format.ElementBytes)
	}
	if c.Empty() || w.File.Allocate(tx, size, boltfile.LeaveHalf) != nil {
		return format.Counts{}
	}
	return c
}

// AddToMemo reports whether the counts were saved. It commits only to empty a memo that is full.
func (w *Writer) AddToMemo(counts format.Counts) (bool, error) {
	if w.HasRewrites() || !w.ClockIsSaved() {
		return false, nil // a commit is due anyway
	}
	if len(counts.Keys) < memo.HeadKeys && w.setMemo(w.withMemo(counts)) || w.appendToMemo(counts) {
		return true, nil
	}
	if err := w.foldAppendices(); err != nil {
		return false, err
	}
	return w.appendToMemo(counts), nil
}

func (w *Writer) appendToMemo(counts format.Counts) bool {
	counts.Hours = w.withMemo(format.Counts{Hours: counts.Hours}).Hours
	return w.changeMemo(func(m *memo.Memo) bool { return m.Append(w.File, counts, w.Counter) })
}

// withMemo returns the sum of the memo's head and counts.
func (w *Writer) withMemo(counts format.Counts) format.Counts {
	var all view.PendingCounts
	all.Add(w.Memo().Head, w.Counter)
	all.Add(counts, w.Counter)
	return all.Copy()
}

// setMemo replaces the memo's head and reports whether that was possible.
func (w *Writer) setMemo(counts format.Counts) bool {
	return w.changeMemo(func(m *memo.Memo) bool { return m.SetHead(w.File, counts) })
}

// changeMemo calls write with the memo of the last commit.
func (w *Writer) changeMemo(write func(*memo.Memo) bool) bool {
	if w.LoadMemo() != nil || !write(w.Memo()) {
		return false // a commit reports what is wrong
	}
	_ = w.LoadMemo() // the counts are saved all the same
	return true
}

// FollowMemo reads what other processes have added to the memo. No other call may be in progress.
func (w *Writer) FollowMemo() error {
	earlier := w.Memo()
	if offset, stored := earlier.Stored(); stored != nil && w.File.StillHas(offset, stored) {
		return nil
	}
	if err := w.LoadMemo(); err != nil || w.Memo() == earlier {
		return err
	}
	w.Observe(w.Memo().KeysSince(earlier), nil, func() {})
	return nil
}
