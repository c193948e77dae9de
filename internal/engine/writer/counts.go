package writer

import (
	"encoding/json"

	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/boltfile"
	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/pagewalk"
	"github.com/idembolt/idem/internal/engine/view"
)

// Counts do not justify a commit. A visitor that has nothing else to write adds them to the file's memo, and the next commit of any
// process moves them to their buckets.

// applyMemo must precede the other changes of a transaction, which may remove the items that were counted.
func (w *Writer) applyMemo(tx *format.Tx) error {
	if w.wrote.Load() && !w.Config.Visitor {
		return nil
	}
	last := tx.Root.Commit()
	last.TxID = uint64(tx.Raw.ID()) - 1
	return w.ApplyCounts(tx, w.ReadMemo(last))
}

// ApplyCounts adds counts to the file, except those of items that are gone.
func (w *Writer) ApplyCounts(tx *format.Tx, c format.Counts) error {
	l := w.Current()
	return w.Affordable(tx.Raw, c).Apply(tx.Raw, w.Counter, func(key []byte) bool { return l.Hides(key) || tx.Tree.Items.Get(key) != nil })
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

// AddToMemo reports whether the counts were saved without a commit.
func (w *Writer) AddToMemo(counts format.Counts) bool {
	const mostKeys = 70 // more cannot fit
	if len(counts.Keys) > mostKeys || w.HasRewrites() || !w.ClockIsSaved() {
		return false // a commit is due anyway
	}
	return w.SetMemo(w.WithMemo(counts))
}

// WithMemo returns the sum of the file's memo and counts.
func (w *Writer) WithMemo(counts format.Counts) format.Counts {
	var all view.PendingCounts
	_ = w.File.Read(func(root pagewalk.Bucket) error { // a commit reports what is wrong
		all.Add(w.ReadMemo(root.Commit()), w.Counter)
		return nil
	})
	all.Add(counts, w.Counter)
	return all.Copy()
}

// SetMemo replaces the memo and reports whether that was possible.
func (w *Writer) SetMemo(counts format.Counts) (set bool) {
	_ = w.File.Read(func(root pagewalk.Bucket) error { // a commit reports what is wrong
		memo, err := json.Marshal(counts)
		if set = err == nil && w.File.SetMemo(root.Commit(), memo); set {
			w.RememberMemo(&counts)
		}
		return nil
	})
	return set
}
