package schedule

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/note"
)

// Postponed holds the items that a call with a Limit retries after all others, so that items which
// always fail cannot use up every call's limit.
type Postponed[T any] interface {
	Add(it T, failedAt time.Time) error
	// Next returns the item that failed longest ago. No item is added afterwards, except under
	// Settings.ListMayWait.
	Next() (it T, ok bool, err error)
}

// RepeatedFailure returns the Outcome.FailedAt of an item whose record lets it run again: the time of
// its last attempt if at least two in a row have failed, and otherwise zero. After one failure, an
// item keeps its place, or a list that grows as fast as the Limit would never retry it.
func RepeatedFailure(rec *idem.Record) time.Time {
	failures := 0
	if rec.Failures != nil {
		failures = rec.Failures.Count
	}
	if rec.State == idem.Processing { // the history lacks the attempts whose process died
		failures = max(failures+1, rec.Attempt)
	}
	if failures < 2 || rec.Note == note.MarkedPending && rec.Error == note.MarkedPending {
		return time.Time{}
	}
	return rec.UpdatedAt
}

// PutsUntriedFirst reports whether the call postpones the items that keep failing.
func (s *Settings) PutsUntriedFirst() bool { return s.Limit != NoLimit && !s.FailFast }

func (s *Scheduler[T, D]) postpone(it T, failedAt time.Time) {
	if s.SetAside != nil {
		s.SetAside(it)
	}
	if err := s.Postponed.Add(it, failedAt); err != nil {
		s.Stop(err)
	}
	s.postponed++
}

// setAside adds a task to elsewhere or behind.
func (s *Scheduler[T, D]) setAside(list *[]task[T], t task[T]) {
	if s.SetAside != nil {
		s.SetAside(t.item)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	*list = append(*list, t)
}

func (s *Scheduler[T, D]) hasSetAside() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.postponed+len(s.behind)+len(s.elsewhere) > 0
}

// dispatchAgain gives each task of elsewhere or behind one more turn. No worker may be busy.
func (s *Scheduler[T, D]) dispatchAgain(ctx context.Context, list *[]task[T]) {
	again := *list
	if len(again) == 0 {
		return
	}
	*list = nil
	slices.SortFunc(again, func(x, y task[T]) int { return cmp.Compare(x.item.Position(), y.item.Position()) })
	s.dispatch(ctx, func(*pass[T, D], context.Context) (t task[T], ok bool) {
		if ok = len(again) > 0; ok {
			t, again = again[0], again[1:]
		}
		return t, ok
	})
	*list = append(*list, again...)
}

func (s *Scheduler[T, D]) nextPostponed() (task[T], bool) {
	if s.postponed == 0 {
		return task[T]{}, false
	}
	s.postponed--
	it, ok, err := s.Postponed.Next()
	if err != nil {
		s.Stop(err)
	}
	return task[T]{item: it, taken: true}, ok
}
