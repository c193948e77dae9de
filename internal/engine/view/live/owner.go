package live

import (
	"time"

	"github.com/idembolt/idem/internal/platform/waitline"
)

// Holds reports whether an opening of the file, given by its name, may be the one that holds it now. On Linux a service announces
// its name. Without an announcement, only the names that Wrote has ruled out are known to be earlier holders.
func (s *Store) Holds(owner string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.lookForResident(); s.resident != 0 {
		return s.resident == waitline.Number(owner)
	}
	_, gone := s.session.gone.Load(owner)
	return !gone
}

// lookForResident keeps the last announcement after the holder or the reader has closed the file.
func (s *Store) lookForResident() {
	if number := waitline.Resident(s.file); number != 0 {
		s.resident = number
	}
}

// Wrote notes that an opening has written at a store time. If a service has started since, that opening has ended.
func (s *Store) Wrote(owner string, at time.Time) {
	if at.Before(s.started) {
		s.session.gone.Store(owner, true)
	}
}
