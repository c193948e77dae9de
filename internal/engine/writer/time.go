package writer

import (
	"errors"
	"time"

	"github.com/idembolt/idem/internal/engine/boltfile"
	"github.com/idembolt/idem/internal/engine/clock"
	"github.com/idembolt/idem/internal/engine/format"
)

// ClockIsSaved reports whether the file has what this opening has learned about the clocks.
func (w *Writer) ClockIsSaved() bool {
	return w.wrote.Load() || w.Clock.Machine().Continues(&w.FoundMachine)
}

// ClockHasChanged reports whether the machine's clocks differ from what the opening or the last commit knew.
func (w *Writer) ClockHasChanged() bool { return w.Clock.Machine() != w.savedMachine.Load() }

// SaveClock commits a step of the wall clock, which would look like downtime after a power failure. The journal has no place
// for it. On a full disk the next call tries again.
func (w *Writer) SaveClock() error {
	if w.Clock.Observe(); w.Config.ReadOnly || !w.ClockHasChanged() {
		return nil
	}
	err := w.UpdateClock(func(*format.State) {})
	if errors.Is(err, boltfile.ErrNoSpace) {
		return nil
	}
	return w.Health.ReadError(err)
}

// UpdateClock is Update for a change of the state alone.
func (w *Writer) UpdateClock(change func(*format.State)) error {
	return w.Update(Ordinary, func(tx *format.Tx) error { change(tx.State); return nil }, nil)
}

// TimeState returns the time state for a commit. A visitor keeps the fields that only a service
// sets.
func (w *Writer) TimeState(now time.Time) clock.State { return w.TimeAfter(w.Stored().Time, now) }

// TimeAfter is TimeState for a commit that follows last, such as the end of a journal.
func (w *Writer) TimeAfter(last clock.State, now time.Time) clock.State {
	s := w.Clock.State(now)
	if w.Config.Visitor {
		s.ServedUntil, s.Downtimes = last.ServedUntil, last.Downtimes
	}
	return s
}

// putMachine writes the machine's clocks in the first commit of an opening, and whenever they have changed. It returns what the
// file then has.
func (w *Writer) putMachine(meta format.Meta) *clock.Machine {
	if m := w.Clock.Machine(); w.wrote.Load() && m == w.savedMachine.Load() {
		return m
	}
	w.Clock.Confirm()
	m := w.Clock.Machine()
	meta.Set(format.MetaMachine, m.Encode())
	return m
}

// MoveTime durably moves store time by d and ends all grace periods. It is for a visitor with no other call in progress.
func (w *Writer) MoveTime(d time.Duration) error {
	if d == 0 {
		return nil
	}
	if err := w.foldAppendices(); err != nil { // within Update, that commit would record half of the move
		return w.Health.Poison(err)
	}
	w.Clock.Move(d)
	now := w.Clock.Now()
	err := w.Update(Ordinary, func(tx *format.Tx) error {
		served := tx.State.Time.ServedUntil
		if !served.IsZero() {
			served = now
		}
		tx.State.Time = clock.State{Now: now, ServedUntil: served}
		return nil
	}, nil)
	if err != nil {
		return w.Health.Poison(boltfile.AsFull(err)) // no later commit may record half of the move
	}
	return nil
}
