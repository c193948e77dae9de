package schedule

import (
	"context"
	"time"

	"github.com/idembolt/idem/internal/core/retry"
)

// This file follows the items that other processes are running, so that success means that the
// whole list is done.

// awaitOthers looks at those items until they have ended, or until the call has something else to
// do. No worker may be busy.
func (s *Scheduler[T, D]) awaitOthers(ctx context.Context) {
	const poll, quietRounds = 100 * time.Millisecond, 10
	began := time.Now().Add(-s.Waited)
	defer func() { s.Waited = time.Since(began) }()
	for round := 0; len(s.elsewhere) > 0 && s.mayStart(); round++ {
		if len(s.behind) > 0 || s.ListMayWait && len(s.Queue.items) > 0 && s.room() == nil {
			return
		}
		if round > 0 && (s.DryRun || time.Since(began) >= s.Wait || !retry.Sleep(s.Starting, poll)) {
			break
		}
		if round == quietRounds && s.Awaiting != nil {
			s.Awaiting(len(s.elsewhere))
		}
		s.dispatchAgain(ctx, &s.elsewhere)
	}
	s.stopAwaiting()
}

// stopAwaiting counts the items that are still elsewhere. A call that has reached its Limit leaves
// them to their processes.
func (s *Scheduler[T, D]) stopAwaiting() {
	for _, t := range s.elsewhere {
		if s.AtLimit() {
			s.leave(t)
		} else {
			s.Count(t.item, Outcome[D]{Status: Elsewhere})
		}
	}
	s.elsewhere = nil
}

// awaitPrevious waits until the previous item has ended, here or in another process, and reports
// whether the next may start.
func (s *Scheduler[T, D]) awaitPrevious(ctx context.Context) bool {
	s.working.Wait()
	if s.awaitOthers(ctx); s.Tally.InProgress > 0 {
		s.Stop(ErrFailFast)
	}
	return s.mayStart()
}
