package writer

import (
	"maps"
	"sync"

	"github.com/idembolt/idem/internal/engine/format"
)

// notes are entries of the metadata that the next commit writes. A nil value removes one.
type notes struct {
	mu      sync.Mutex
	entries format.Meta
}

// Note has the next commit write an entry of the metadata, or remove it if value is nil.
func (w *Writer) Note(name, value []byte) {
	n := &w.notes
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.entries == nil {
		n.entries = make(format.Meta)
	}
	n.entries.Set(name, value)
}

// Noted returns what the next commit will write for a name, and whether it will.
func (w *Writer) Noted(name []byte) (value []byte, will bool) {
	w.notes.mu.Lock()
	defer w.notes.mu.Unlock()
	value, will = w.notes.entries[string(name)]
	return value, will
}

// HasNotes reports whether the next commit will write an entry of the metadata.
func (w *Writer) HasNotes() bool {
	w.notes.mu.Lock()
	defer w.notes.mu.Unlock()
	return len(w.notes.entries) > 0
}

func (n *notes) take() (taken format.Meta) {
	n.mu.Lock()
	defer n.mu.Unlock()
	taken, n.entries = n.entries, nil
	return taken
}

// giveBack returns what a failed commit has taken. Entries that were noted meanwhile are newer.
func (n *notes) giveBack(taken format.Meta) {
	if taken == nil {
		return
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	maps.Copy(taken, n.entries)
	n.entries = taken
}
