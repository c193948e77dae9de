// Package merge moves items down the levels and removes those that have expired: it flushes a segment of the journal to the file, merges
// runs, and deletes from the tree. Each step is one short transaction.
package merge

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/idembolt/idem/internal/engine/boltfile"
	"github.com/idembolt/idem/internal/engine/writer"
)

// Retry is the shortest pause before work that found no space is retried.
const Retry = 100 * time.Millisecond

// Merger flushes, merges and expires one store. It is safe for concurrent use.
type Merger struct {
	w *writer.Writer

	stuck      atomic.Bool  // a flush has found no space, and has not succeeded since
	grown      atomic.Bool  // see RunAdded
	dropped    atomic.Int64 // items that were removed, and that TakeDropped has not returned
	merging    sync.RWMutex // held by MergeAll, and shared by other merges
	background *compactor   // nil unless it was started
}

// New returns a merger that works only when it is called, until Start.
func New(w *writer.Writer) *Merger { return &Merger{w: w} }

// IsShort reports whether the disk is full, as far as the last writes have shown.
func (m *Merger) IsShort() bool { return m.w.File.IsShort() || m.IsStuck() }

// IsStuck reports whether the last flush has found no space.
func (m *Merger) IsStuck() bool { return m.stuck.Load() }

// Flushed notes the outcome of a flush, and looks for runs to merge.
func (m *Merger) Flushed(err error) {
	m.stuck.Store(boltfile.NoSpace(err))
	m.Wake()
}

// Dropped returns how many removed items TakeDropped would report.
func (m *Merger) Dropped() int64 { return m.dropped.Load() }

// TakeDropped returns how many removed items it has not reported yet, at most limit.
func (m *Merger) TakeDropped(limit int) int {
	for {
		dropped := m.dropped.Load()
		n := min(dropped, int64(limit))
		if m.dropped.CompareAndSwap(dropped, dropped-n) {
			return int(n)
		}
	}
}
