package outbox

import (
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/core/relaying"
)

// attemptNote is what is kept of an event's failed attempts.
type attemptNote struct {
	Count   int    `json:"n"`
	Error   string `json:"e"`
	Since   int64  `json:"s,omitempty"` // the first failure, in microseconds since 1970
	Crashed bool   `json:"x,omitempty"` // the last one ended with the process
}

// decodeNote reads a note, best effort: without it the event gets a few attempts
// more.
func decodeNote(p idem.Pair) (note attemptNote) {
	if unmarshal(p.Key, p.Value, &note) != nil {
		return attemptNote{}
	}
	return note
}

func (n attemptNote) since() time.Time {
	if n.Since == 0 {
		return time.Time{}
	}
	return time.UnixMicro(n.Since).UTC()
}

// note has the next commit store why an event waits.
func (s *session) note(e *Entry) {
	if e.FailingSince.IsZero() {
		e.FailingSince = s.outbox.now()
	}
	delete(s.lostNotes, e.Number)
	s.next.notes[e.Number] = attemptNote{Count: e.Attempts, Error: e.LastError, Since: e.FailingSince.UnixMicro(), Crashed: e.suspect}
}

// noteCause stores a failure that does not count towards parking, but only if it is news, so that a
// relay that is offline does not wear its disk. One event of each type stands for the others during
// an outage, however long the backlog is.
func (s *session) noteCause(a *aggregate, f *Failure) {
	e := a.queue[0]
	if _, witnessed := s.witnesses[a.name.kind]; witnessed && f.Unavailable && e.LastError == "" {
		return
	}
	s.witnesses[a.name.kind] = e.Number
	cleared := e.suspect && !f.Unavailable
	if cleared {
		e.suspect = false
	}
	_, lost := s.lostNotes[e.Number]
	if cleared || lost || e.FailingSince.IsZero() || relaying.CauseChanged(e.LastError, e.previousError, f.Text) {
		e.LastError = f.Text
		s.note(e)
	}
	e.previousError = f.Text
}

// leave releases an aggregate's first event, whose note leaves the file with it.
func (s *session) leave(a *aggregate) *Entry {
	e := s.release(a)
	if s.witnesses[a.name.kind] == e.Number {
		delete(s.witnesses, a.name.kind)
	}
	return e
}

// firstCause sets the cause of the first waiting event that has one.
func (o *Outbox) firstCause(tx *idem.Tx, s *Stats) error {
	for p, err := range tx.Bucket(o.attemptsBucket()).Range(nil, nil) {
		if err != nil {
			return err
		}
		event, err := tx.Bucket(o.name).Get(p.Key)
		if err != nil {
			return err
		}
		if note := decodeNote(p); event != nil && note.Error != "" {
			s.LastError, s.FailingSince = note.Error, note.since()
			return nil
		}
	}
	return nil
}
