package schedule

import (
	"sync"
	"sync/atomic"

	"github.com/idembolt/idem/internal/schedule/ledger"
)

// NoLimit is the Limit of a call without one. A limit of 0 starts nothing, so that a computed quota is safe to pass.
const NoLimit = -1

// limits counts what a call has used of Limit and MaxFailures.
type limits struct {
	taken     atomic.Int64   // items that have started, or may yet
	undecided sync.WaitGroup // those of which a worker has yet to find that out
	failures  atomic.Int64
	unknown   atomic.Int64 // groups with an unknown outcome since the last success
}

// reserve counts n items as started. Their worker must call decide for each.
func (l *limits) reserve(n int) {
	l.taken.Add(int64(n))
	l.undecided.Add(n)
}

// decide returns the place of an item that has turned out not to run, as when another process was faster.
func (l *limits) decide(runs bool) {
	if !runs {
		l.taken.Add(-1)
	}
	l.undecided.Done()
}

// AtLimit reports whether Limit items have started. It waits only if that depends on undecided ones.
// Only the goroutine of Run may call it.
func (s *Scheduler[T, D]) AtLimit() bool {
	if s.Limit == NoLimit || s.limits.taken.Load() < int64(s.Limit) {
		return false
	}
	s.limits.undecided.Wait()
	return s.limits.taken.Load() >= int64(s.Limit)
}

// wouldReachLimit reports whether n more items may use up the Limit.
func (s *Scheduler[T, D]) wouldReachLimit(n int) bool {
	return s.Limit != NoLimit && s.limits.taken.Load()+int64(n) >= int64(s.Limit)
}

// OutageAfter is the number of unknown outcomes in a row that suggests an outage, in which every
// further item would be left for an operator too.
const OutageAfter = 10

// watchForOutage applies StopsAtOutage to the outcomes of one group.
func (s *Scheduler[T, D]) watchForOutage(outcomes []Outcome[D]) {
	unknown := false
	for i := range outcomes {
		o := &outcomes[i]
		if o.Status == Completed || o.Status == Unrecorded {
			s.limits.unknown.Store(0)
			return
		}
		unknown = unknown || o.Status == Interrupted && o.Ran()
	}
	if unknown && s.limits.unknown.Add(1) == OutageAfter && s.StopsAtOutage {
		s.Stop(ErrOutage)
	}
}

// exhausts counts the final outcome of an item, and reports whether it reaches MaxFailures. Only items that ran count: what
// earlier calls have left would stop every call at the same place.
func (s *Scheduler[T, D]) exhausts(o *Outcome[D]) bool {
	return o.Ran() && (o.Status == Failed || o.Status == Interrupted) && s.limits.failures.Add(1) == int64(s.MaxFailures)
}

// Failures returns how many items have counted towards MaxFailures.
func (s *Scheduler[T, D]) Failures() int64 { return s.limits.failures.Load() }

// RenewalOf returns whether a call renews the records of its items. sliding means that their retention
// counts from the last call that listed them.
func RenewalOf(s Settings, sliding bool) ledger.Renewal {
	switch {
	case s.DryRun || s.Limit == 0:
		return ledger.RenewNever
	case sliding:
		return ledger.RenewAlways
	case s.Limit > 0:
		return ledger.RenewMaybe
	}
	return ledger.RenewNever
}

// StoppedMidway reports whether a call that may renew its items has to, after CountRemaining. Daily
// portions of a long list would otherwise return to its start before they reach its end.
func (s *Scheduler[T, D]) StoppedMidway() bool {
	t := s.Tally
	return t.Completed > 0 && s.AtLimit() && !t.ReachedAll && (t.Remaining == nil || *t.Remaining > 0)
}
