// Package schedule works through the list of a batch, for package batch and idemctl each. It
// decides when an item starts, is retried or is awaited, and what the store learns about the list.
// Its caller looks the items up, runs them and reports them.
package schedule

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/idembolt/idem/internal/core/retry"
)

// Item is one unit of work.
type Item interface {
	// ID returns the id of the item's key.
	ID() string
	// Position returns the item's place in the list.
	Position() int64
}

// Settings specify when items start.
type Settings struct {
	Workers     int
	Limit       int // of the items that start, or NoLimit
	MaxFailures int // 0 means no limit
	Retries     int
	RetryDelay  time.Duration // before the first retry
	Delay       time.Duration // between the starts of two items
	Wait        time.Duration // for items in progress elsewhere, in all
	DryRun      bool
	FailFast    bool
	// ReplaysFailures means that a failure can be permanent by the caller's choice. Its record then triggers FailFast.
	ReplaysFailures bool
	// TakesAll means that skipped items are taken too, and that no item is taken twice.
	TakesAll bool
}

// InOrder reports whether the items are steps, none of which may start before those above it are done.
func (s *Settings) InOrder() bool { return s.FailFast && s.Workers == 1 && !s.DryRun }

// Work is what a Scheduler asks of its caller. D is what the caller adds to an outcome.
type Work[T Item, D any] struct {
	// LookUp decides without a claim what it can about an item. An item that it returns as Pending
	// may still turn out to be done. An error stops the batch.
	LookUp func(T) (Outcome[D], error)
	// Perform does the work of the items that Begin has claimed, and returns their outcomes. It may leave
	// successes Unrecorded. Without Begin, it also claims the items. An outcome is Pending only if the
	// batch has stopped.
	Perform func(context.Context, []*Attempt[T, D]) []Outcome[D]
	// Count receives the final outcome of every item, and must add it to the Tally. Like Perform and
	// Begin, it is called concurrently.
	Count func(T, Outcome[D])

	// The other functions may be nil.

	// Begin records the successes that Perform has left Unrecorded, even if it does not return, and
	// claims the next items. Each of those is then Claimed, or has the outcome that Perform describes.
	Begin func(ctx context.Context, successes, next []*Attempt[T, D]) (recorded, begun []Outcome[D])
	// Take is called in the order of the list for an item that is no duplicate, and that LookUp has
	// not skipped. Its result stands for the item from then on.
	Take func(T) T
	// MayFailFast reports whether an earlier call may have left an item in a state that triggers FailFast.
	MayFailFast func(T) bool
	// Retrying announces that an attempt is repeated after the delay.
	Retrying func(failed *Attempt[T, D], o Outcome[D], delay time.Duration)
	// Attempted follows a worker's last attempt at an item, or takes its place after a stop. If the
	// attempt vacates its slot, Attempted is called then, with the outcome that is expected.
	Attempted func(it T, slot int, o Outcome[D])
	// Finish precedes Count for a taken item.
	Finish func(context.Context, T, Outcome[D])
	// Draining announces that the call now waits for the items that it has started. It may be repeated.
	Draining func()
	// Awaiting announces a long wait for items that are in progress elsewhere.
	Awaiting func(items int)
}

// Scheduler takes the items of a list, hands the pending ones to its workers, and has their outcomes
// counted. Set the exported fields, call Run and then CountRemaining.
type Scheduler[T Item, D any] struct {
	Settings
	Work[T, D]
	Queue     *Queue[T]
	Postponed Postponed[T]
	Tally     *Tally
	List      *ListRecord

	Starting context.Context // ends when no further item may start
	Stop     context.CancelCauseFunc
	Waited   time.Duration // for other processes, which Wait limits

	limits    limits
	nextStart time.Time      // with Delay
	working   sync.WaitGroup // the tasks that workers have

	mu sync.Mutex
	// taken recognizes duplicates. Without TakesAll, the store does that for the completed items.
	taken     IDs
	elsewhere []task[T] // that another process was running
	left      []T       // taken from the queue, but without an outcome when the batch stopped
}

// task is an item on its way through the batch.
type task[T any] struct {
	item  T
	taken bool
	// started, unless nil, receives true when the work starts, or false when the item has finished without that.
	started chan bool
	awaited bool // the call has found the item in progress elsewhere
}

// These stop a batch without being errors themselves.
var (
	ErrFailFast    = errors.New("an item did not complete")
	ErrLimit       = errors.New("the limit of items was reached")
	ErrMaxFailures = errors.New("the limit of failures was reached")
)

// IsPlanned reports whether a batch stopped because its Settings told it to.
func IsPlanned(cause error) bool {
	return errors.Is(cause, ErrFailFast) || errors.Is(cause, ErrLimit) || errors.Is(cause, ErrMaxFailures)
}

// Run works through the list. The end of ctx stops the running items.
func (s *Scheduler[T, D]) Run(ctx context.Context) {
	s.taken = IDs{}
	defer s.publishSize()()
	var listErr error
	s.dispatch(ctx, func() (task[T], bool) {
		if s.InOrder() && !s.awaitPrevious(ctx) {
			return task[T]{}, false
		}
		it, ok, ended := s.Queue.next(s.Starting, nil)
		if ended {
			if listErr = s.Queue.Err(); listErr == nil {
				return s.nextPostponed()
			}
		}
		return task[T]{item: it}, ok
	})
	if listErr != nil {
		s.Stop(listErr)
	}
	s.awaitOthers(ctx)
}

// maxWaiting bounds the tasks that wait for a worker.
const maxWaiting = 1024

// dispatch runs the pending items, Workers at a time. An item holds its worker from before its
// claim until its outcome is durable or it calls Attempt.Vacate, which bounds the number of items that
// a crash interrupts.
func (s *Scheduler[T, D]) dispatch(ctx context.Context, next func() (task[T], bool)) {
	waiting := 0
	if s.Begin != nil { // workers that share a sync all ask for their next task immediately after it
		waiting = min(s.Workers, maxWaiting)
	}
	workers, slots := &crew[T]{tasks: make(chan []task[T], waiting)}, 0
	defer workers.running.Wait()
	if s.Draining != nil {
		defer s.Draining()
	}
	defer close(workers.tasks)
	for s.Starting.Err() == nil && !s.AtLimit() {
		t, ok := next()
		if !ok {
			return
		}
		o, err := s.LookUp(t.item)
		if err != nil {
			s.Stop(err)
		}
		if s.Starting.Err() != nil {
			s.leaveUnlessTaken(t)
			return
		}
		if !t.taken && !s.admit(&t, &o) {
			continue
		}
		if !o.Due.IsZero() { // only now, because a real call also postpones the item first
			o = Outcome[D]{Status: Waiting, Due: o.Due}
		}
		switch {
		case o.Status != Pending:
			s.finish(ctx, t, o)
		case s.DryRun:
			s.limits.taken.Add(1)
			s.finish(ctx, t, o)
		default:
			if slots < s.Workers {
				slots++
				s.startWorker(ctx, workers, slots)
			}
			s.start(t, workers.tasks)
		}
	}
}

// admit takes a task from the list and reports true, unless it counts or postpones the item instead.
func (s *Scheduler[T, D]) admit(t *task[T], o *Outcome[D]) bool {
	if o.Cause == InvalidID || o.Cause == SharedID || o.Status == Skipped && !s.TakesAll {
		s.count(t.item, *o)
		return false
	}
	if !s.take(t.item) {
		s.Count(t.item, Outcome[D]{Status: Skipped})
		return false
	}
	if t.taken = true; s.Take != nil {
		t.item = s.Take(t.item)
	}
	if o.Status != Pending || o.FailedAt.IsZero() || !s.PutsUntriedFirst() {
		return true
	}
	if err := s.Postponed.Add(t.item, o.FailedAt); err != nil {
		s.Stop(err)
	}
	return false
}

// start hands a task to a worker. Only the worker finds out whether the item runs, so start waits
// for that where the next item depends on it. Without that wait, other workers would start later
// items while one triggers FailFast, and every call would get a little further past it.
func (s *Scheduler[T, D]) start(t task[T], tasks chan<- []task[T]) {
	if s.Delay == 0 && (s.MayFailFast == nil || !s.MayFailFast(t.item)) {
		s.sendToWorker(t, tasks)
		return
	}
	if !retry.Sleep(s.Starting, time.Until(s.nextStart)) {
		s.leave(t)
		return
	}
	t.started = make(chan bool, 1)
	s.sendToWorker(t, tasks)
	if <-t.started {
		s.nextStart = time.Now().Add(s.Delay)
	}
}

func (s *Scheduler[T, D]) sendToWorker(t task[T], tasks chan<- []task[T]) {
	s.limits.reserve()
	s.working.Add(1)
	tasks <- []task[T]{t}
}

// awaitPrevious waits until the previous item has ended, here or in another process, and reports whether the next may start.
func (s *Scheduler[T, D]) awaitPrevious(ctx context.Context) bool {
	s.working.Wait()
	if s.awaitOthers(ctx); s.Tally.InProgress > 0 {
		s.Stop(ErrFailFast)
	}
	return s.Starting.Err() == nil && !s.AtLimit()
}

// take reports whether the item is not a duplicate of a taken one.
func (s *Scheduler[T, D]) take(it T) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.taken.Add(it.ID())
}

// leave sets aside a taken task that this call will not finish.
func (s *Scheduler[T, D]) leave(t task[T]) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.left = append(s.left, t.item)
}

// leaveUnlessTaken is leave for a task that may be a duplicate of a taken one.
func (s *Scheduler[T, D]) leaveUnlessTaken(t task[T]) {
	if t.taken || s.take(t.item) {
		s.leave(t)
	}
}

// finish counts a taken item, or sets it aside while another process runs it. It is the only place
// that reports an item as done.
func (s *Scheduler[T, D]) finish(ctx context.Context, t task[T], o Outcome[D]) {
	if s.FailFast && s.failsFast(&o) {
		s.Stop(ErrFailFast)
	}
	if s.exhausts(&o) {
		s.Stop(ErrMaxFailures)
	}
	s.mu.Lock()
	if o.Status == Elsewhere {
		t.awaited = true
		s.elsewhere = append(s.elsewhere, t)
		s.mu.Unlock()
		return
	}
	if (o.Status == Completed || o.Status == Skipped) && !s.TakesAll {
		delete(s.taken, digestOf(t.item.ID()))
	}
	s.mu.Unlock()
	if s.Finish != nil {
		s.Finish(ctx, t.item, o)
	}
	s.count(t.item, o)
}

// failsFast reports whether an outcome triggers FailFast. Resolving an item as failed lets a batch pass it, unless failures are
// replayed: the record then stands for the failure that stopped the earlier call.
func (s *Scheduler[T, D]) failsFast(o *Outcome[D]) bool {
	recorded := o.Cause == Recorded || o.Cause == EarlierKey
	failed := o.Status == Failed && (!recorded || s.ReplaysFailures)
	return failed || o.Status == Interrupted || o.Status == Waiting
}

// awaitOthers follows the items that other processes were running, so that success means that the whole list is done. A call that
// has reached its Limit leaves them to those processes.
func (s *Scheduler[T, D]) awaitOthers(ctx context.Context) {
	const poll, quietRounds = 100 * time.Millisecond, 10
	began := time.Now().Add(-s.Waited)
	defer func() { s.Waited = time.Since(began) }()
	for round := 0; len(s.elsewhere) > 0 && s.Starting.Err() == nil && !s.AtLimit(); round++ {
		if round > 0 && (s.DryRun || time.Since(began) >= s.Wait || !retry.Sleep(s.Starting, poll)) {
			break
		}
		if round == quietRounds && s.Awaiting != nil {
			s.Awaiting(len(s.elsewhere))
		}
		again := s.elsewhere
		s.elsewhere = nil
		slices.SortFunc(again, func(x, y task[T]) int { return cmp.Compare(x.item.Position(), y.item.Position()) })
		s.dispatch(ctx, func() (t task[T], ok bool) {
			if ok = len(again) > 0; ok {
				t, again = again[0], again[1:]
			}
			return t, ok
		})
		s.elsewhere = append(s.elsewhere, again...)
	}
	for _, t := range s.elsewhere {
		if s.AtLimit() {
			s.leave(t)
		} else {
			s.Count(t.item, Outcome[D]{Status: Elsewhere})
		}
	}
	s.elsewhere = nil
}

// count has the final outcome of an item counted.
func (s *Scheduler[T, D]) count(it T, o Outcome[D]) {
	if !o.Ran() {
		s.keepsItem()
	}
	s.Count(it, o)
}
