package schedule

import "time"

// Postponed holds the failed items that a call with a Limit retries after its untried ones, so that
// items which always fail cannot use up every call's limit.
type Postponed[T any] interface {
	Add(it T, failedAt time.Time) error
	// Next returns the item that failed longest ago. No item is added afterwards.
	Next() (it T, ok bool, err error)
}

// PutsUntriedFirst reports whether the call postpones failed items.
func (s *Settings) PutsUntriedFirst() bool { return s.Limit != NoLimit && !s.FailFast }

// nextPostponed returns the next task after the end of the list.
func (s *Scheduler[T, D]) nextPostponed() (task[T], bool) {
	it, ok, err := s.Postponed.Next()
	if err != nil {
		s.Stop(err)
	}
	return task[T]{item: it, taken: true}, ok
}
