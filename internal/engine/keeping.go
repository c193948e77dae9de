package engine

import (
	"errors"

	"github.com/idembolt/idem/internal/engine/boltfile"
	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/writer"
)

// errFlushPostponed is the outcome of a flush that waits until the file no longer keeps an earlier format.
var errFlushPostponed = errors.New("the journal is flushed when the file is converted")

// keeping is the role of an opening while its file keeps an earlier format; see writer.Writer.KeepsFormat. It leaves the log that it
// has found in place, begins none, and commits only the time. The first write ends it.
type keeping struct {
	role   // that of the converted file
	p      *pipeline
	serves bool // the opening is a service, which records until when it was up
}

// keepsFormat reports whether an opening begins with that role. Giving up a lost log converts the file.
func keepsFormat(w *writer.Writer, found *writer.Found) bool {
	return w.KeepsFormat() && !w.Config.ReadOnly && (found.Journal.Exists || !found.HasLog)
}

func (k keeping) recover(found *writer.Found) error {
	if left := found.Journal; left.Exists {
		k.p.adopt(left.Generation).err = errFlushPostponed
		k.p.continueFrom(left.State)
	}
	return nil
}

// successor starts what has waited for the conversion, once that is due.
func (k keeping) successor() role {
	if k.p.w.KeepsFormat() {
		return nil
	}
	_, err := k.p.finishFlush(true)
	_ = k.p.w.Health.ReadError(err) // the journal stays valid, and Close reports the error
	k.p.merger.Wake()
	return k.role
}

func (keeping) wantsLog() (int64, bool) { return 0, false }
func (keeping) flushLog() error         { return nil }

func (k keeping) saveCounts(counts format.Counts) error {
	return k.save(counts, k.serves || !k.p.w.ClockIsSaved())
}

func (k keeping) finish(error) error {
	if k.serves && k.p.w.HasCommitted() {
		return k.save(k.p.w.TakeCounts(true), true)
	}
	return k.p.savePendingCounts()
}

// save adds counts to the memo, and drops those that do not fit.
func (k keeping) save(counts format.Counts, withTime bool) error {
	w := k.p.w
	all := w.WithMemo(counts) // a commit erases the memo
	if withTime {
		if err := k.p.commitTime(); err != nil {
			return boltfile.UnlessNoSpace(err)
		}
	}
	if !w.SetMemo(all) {
		w.SetMemo(format.Counts{Hours: all.Hours})
	}
	return nil
}
