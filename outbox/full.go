package outbox

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/core/rules"
)

// shortError is how many characters of a publisher's error are stored on a full disk.
const shortError = 60

// maintain runs a transaction that may use the file's reserve. Without that, a backlog that has
// filled the disk could never be removed.
func (o *Outbox) maintain(ctx context.Context, fn func(*idem.Tx) error) error {
	return o.store.Update(rules.Housekeeping(ctx), fn)
}

// patiently writes again while the disk is full, until stop is closed. It then tries once more,
// because space may have returned, and events that stay unmarked are published again.
func (s *session) patiently(stop <-chan struct{}, write func() error) error {
	for failures := 0; ; failures++ {
		err := write()
		if !errors.Is(err, idem.ErrFull) {
			return err
		}
		s.settings.Warn(s.publishing, "outbox: the relay cannot commit, and waits for space", "", err.Error())
		again := time.NewTimer(s.settings.Backoff(failures))
		select {
		case <-again.C:
		case <-stop:
			again.Stop()
			return write()
		}
	}
}

// write commits the marks. Failures that do not fit are left out, because they must not delay the
// removal of published events.
func (s *session) write(ctx context.Context, m *marks) error {
	if len(m.notes)+len(m.parked) > 0 {
		err := s.writeWithFailures(ctx, m)
		if !errors.Is(err, idem.ErrFull) {
			return err
		}
		s.settings.Warn(ctx, "outbox: the relay has no space to record failures or park events", "", err.Error())
		m.notes, m.unnoted = nil, m.notes
		m.parked, m.unparked = nil, m.parked
	}
	return s.writeRemovals(ctx, m)
}

// writeWithFailures commits all of the marks. It shortens their errors before it uses the reserve.
func (s *session) writeWithFailures(ctx context.Context, m *marks) error {
	if err := s.commit(ctx, s.outbox.store.Update, m); !errors.Is(err, idem.ErrFull) {
		return err
	}
	for number, note := range m.notes {
		note.Error = shorten(note.Error)
		m.notes[number] = note
	}
	for i := range m.parked {
		e := &m.parked[i].entry
		e.LastError = shorten(e.LastError)
	}
	return s.commit(ctx, s.outbox.maintain, m)
}

func shorten(failure string) string { return fmt.Sprintf("%.*s", shortError, failure) }

// writeRemovals commits marks that have no failures. Removing scattered events can rewrite more
// pages than the reserve has. It then removes fewer at a time, in the order of their publication.
func (s *session) writeRemovals(ctx context.Context, m *marks) error {
	for count := len(m.done); ; {
		left := m.done[m.removed:]
		count = min(count, len(left))
		part := marks{done: left[:count], failed: m.failed, list: m.list, frontier: m.frontier, state: m.state}
		err := s.commit(ctx, s.outbox.maintain, &part)
		m.state = part.state
		switch {
		case errors.Is(err, idem.ErrFull) && count > 1:
			count /= 2
		case err != nil || count == len(left):
			return err
		default:
			m.removed += count
			m.failed = 0
		}
	}
}
