// Package schedule works through the list of a batch, for package batch and idemctl each. It
// decides when an item starts, is retried or is awaited, and what the store learns about the list.
// Its caller looks the items up, runs them and reports them.
package schedule

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"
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
	GroupSize   int // the most items that a worker takes at once; 0 means 1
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
	// StopsAtOutage means that OutageAfter unknown outcomes in a row stop the batch.
	StopsAtOutage bool
	// ListMayWait means that the list may block until an earlier item has its outcome. The items that
	// were set aside then get their turn before it has ended, so Postponed must allow Add after Next.
	ListMayWait bool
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
	// SetAside announces that a taken item loses its place in the order. It may be repeated.
	SetAside func(T)
	// Room returns nil if the next item of the list may be taken, and otherwise a channel that is
	// closed when it may.
	Room func() <-chan struct{}
	// PausedUntil returns the time before which no item may start.
	PausedUntil func() time.Time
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
	listEnded bool
	silent    time.Duration // about how long the list has yielded nothing
	postponed int           // the items in Postponed

	mu sync.Mutex
	// taken recognizes duplicates. Without TakesAll, the store does that for the completed items.
	taken     IDs
	elsewhere []task[T] // that another process was running
	behind    []task[T] // that were paused too often
	left      []T       // taken from the queue, but without an outcome when the batch stopped
}

// task is an item on its way through the batch.
type task[T any] struct {
	item  T
	taken bool
	// started, unless nil, receives true when the work starts, or false when the item has finished without that.
	started chan bool
	awaited bool // the call has found the item in progress elsewhere
	isNew   bool // LookUp has found no record
	tries   int  // the attempts that have counted before it went behind the others
}

// These stop a batch without being errors themselves.
var (
	ErrFailFast    = errors.New("an item did not complete")
	ErrLimit       = errors.New("the limit of items was reached")
	ErrMaxFailures = errors.New("the limit of failures was reached")
	ErrOutage      = fmt.Errorf("%d attempts in a row have an unknown outcome", OutageAfter)
)

// IsPlanned reports whether a batch stopped because its Settings told it to.
func IsPlanned(cause error) bool {
	return errors.Is(cause, ErrFailFast) || errors.Is(cause, ErrLimit) || errors.Is(cause, ErrMaxFailures) || errors.Is(cause, ErrOutage)
}

// Run works through the list. The end of ctx stops the running items.
func (s *Scheduler[T, D]) Run(ctx context.Context) {
	s.taken = IDs{}
	defer s.publishSize()()
	for s.Starting.Err() == nil && (len(s.behind) > 0 || !s.listEnded && !s.AtLimit()) {
		s.dispatch(ctx, (*pass[T, D]).next)
		s.limits.taken.Add(-int64(len(s.behind))) // they have kept their places, and now take them again
		s.dispatchAgain(ctx, &s.behind)
		s.awaitOthers(ctx)
	}
	s.stopAwaiting()
	for _, t := range s.behind {
		s.leave(t)
	}
	if err := s.Queue.Err(); s.listEnded && err != nil {
		s.Stop(err)
	}
}

// mayStart reports whether another item may start. Only the goroutine of Run may call it.
func (s *Scheduler[T, D]) mayStart() bool { return s.Starting.Err() == nil && !s.AtLimit() }

// admit takes a task from the list and reports true, unless it counts or postpones the item instead.
func (s *Scheduler[T, D]) admit(t *task[T], o *Outcome[D]) bool {
	if o.Cause == InvalidID || o.Cause == SharedID || o.Status == Skipped && !s.TakesAll {
		s.count(t.item, *o)
		return false
	}
	if !s.take(t.item) {
		s.Count(t.item, Outcome[D]{Status: Skipped, Cause: Duplicate})
		return false
	}
	if t.taken = true; s.Take != nil {
		t.item = s.Take(t.item)
	}
	if o.Status != Pending || o.FailedAt.IsZero() || !s.PutsUntriedFirst() {
		return true
	}
	s.postpone(t.item, o.FailedAt)
	return false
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
	if o.Status == Elsewhere {
		t.awaited = true
		s.setAside(&s.elsewhere, t)
		return
	}
	if s.Finish != nil {
		s.Finish(ctx, t.item, o)
	}
	s.count(t.item, o)
	if (o.Status == Completed || o.Status == Skipped) && !s.TakesAll {
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.taken, digestOf(t.item.ID()))
	}
}

// failsFast reports whether an outcome triggers FailFast. Resolving an item as failed lets a batch pass it, unless failures are
// replayed: the record then stands for the failure that stopped the earlier call.
func (s *Scheduler[T, D]) failsFast(o *Outcome[D]) bool {
	recorded := o.Cause == Recorded || o.Cause == EarlierKey
	failed := o.Status == Failed && (!recorded || s.ReplaysFailures)
	return failed || o.Status == Interrupted || o.Status == Waiting
}

// count has the final outcome of an item counted.
func (s *Scheduler[T, D]) count(it T, o Outcome[D]) {
	if !o.Ran() {
		s.keepsItem()
	}
	s.Count(it, o)
}
