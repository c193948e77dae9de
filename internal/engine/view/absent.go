package view

import (
	"hash/maphash"
	"sync/atomic"

	"github.com/idembolt/idem/internal/engine/run"
)

// absentSlots is several times the number of callers that a busy store has.
const absentSlots = 512

var absentSeed = maphash.MakeSeed()

// absentKeys are recent keys that the runs of one View have been proved to lack. A new key is
// looked up by its caller, and again by the leader of its batch, for whom all other callers wait.
// Runs never change, so the second search can be skipped. A nil value remembers nothing.
type absentKeys [absentSlots]atomic.Pointer[string]

func (a *absentKeys) slot(key []byte) *atomic.Pointer[string] {
	return &a[maphash.Bytes(absentSeed, key)%absentSlots]
}

func (a *absentKeys) add(key []byte) {
	if a != nil {
		text := string(key)
		a.slot(key).Store(&text)
	}
}

func (a *absentKeys) has(key []byte) bool {
	if a == nil {
		return false
	}
	text := a.slot(key).Load()
	return text != nil && *text == string(key)
}

// runsFrom is Runs.From, without the search if the key is known to be absent.
func (l *View) runsFrom(key []byte) run.Set {
	if len(l.Runs) == 0 || l.absent.has(key) {
		return nil
	}
	runs := l.Runs.From(key)
	if len(runs) == 0 {
		l.absent.add(key)
	}
	return runs
}

// RememberAbsent makes each view keep absentKeys. It is only for the holder of the file's lock:
// without that, a search can meet pages that are being reused, and prove nothing.
func (r *Reader) RememberAbsent() { r.Change(func(l *View) { l.absent = new(absentKeys) }) }
