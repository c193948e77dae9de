package summary

import (
	"slices"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/inspect/shown"
)

// Steps lists the retryable keys that have finished steps, by their expiry.
type Steps struct {
	Forward Top[Entry] `json:"forward"`
	Undoing Top[Entry] `json:"undoing"`
}

func (s *Steps) add(r *idem.Record, e *Entry) {
	if shown.Undoing(r) {
		s.Undoing.Add(e)
	} else {
		s.Forward.Add(e)
	}
}

// Stopped is the operations that stopped in one direction.
type Stopped struct {
	Top[Entry]
	Progress shown.Progress // it names no step
}

// Stopped returns the directions in which some operation has stopped.
func (s *Steps) Stopped() []Stopped {
	both := []Stopped{{s.Forward, shown.Progress{}}, {s.Undoing, shown.Progress{Undoing: true}}}
	return slices.DeleteFunc(both, func(s Stopped) bool { return s.Count == 0 })
}
