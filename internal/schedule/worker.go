package schedule

import (
	"context"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/idembolt/idem/internal/core/retry"
	"github.com/idembolt/idem/internal/core/rules"
)

// maxRetryDelay is where the delay between attempts stops doubling.
const maxRetryDelay = 5 * time.Minute

// Attempt is one try at an item.
type Attempt[T any] struct {
	Item T
	// Slot numbers the workers, from 1.
	Slot int
	// Number counts the attempts at the item in this call, from 1.
	Number int
	// WillRetry means that another attempt may follow a failure.
	WillRetry bool
	// Awaited means that the call has found the item in progress elsewhere, and has not started it.
	Awaited bool
	// Begin must be called when the item is claimed and its work starts.
	Begin func()
	// Vacate may be called once, by a work that has succeeded and has only to wait. The next item then
	// gets the slot, and this attempt is the item's last. It must not defer its outcome.
	Vacate func()
	// Carry is the worker's previous success, for rules.Call.Carry, or nil.
	Carry rules.Success
}

// Deferred stands for the outcome of an attempt that has succeeded, until that is durable. The
// worker's next attempt carries it if a task is waiting, and otherwise Work.Flush writes it.
type Deferred[D any] struct {
	Success rules.Success
	finish  func(Outcome[D]) // nil after Finish
}

// Finish delivers the outcome once the success has been written.
func (d *Deferred[D]) Finish(o Outcome[D]) {
	finish := d.finish
	d.finish = nil
	finish(o)
}

// flush finishes a deferred outcome, which may be nil, unless a claim has carried it.
func (s *Scheduler[T, D]) flush(d *Deferred[D]) {
	if d == nil || d.finish == nil {
		return
	}
	if s.Flush(d.Success); d.finish != nil { // a panic has kept the outcome from being delivered
		d.Finish(Outcome[D]{Status: Interrupted, Ran: true})
	}
}

// worker is a goroutine that runs the tasks of one slot.
type worker struct {
	slot    int
	vacate  func() // passes the slot to a new worker
	vacated bool
}

// startWorker adds a worker to the group.
func (s *Scheduler[T, D]) startWorker(ctx context.Context, group *sync.WaitGroup, tasks <-chan task[T], slot int) {
	w := &worker{slot: slot}
	w.vacate = func() {
		w.vacated = true
		s.startWorker(ctx, group, tasks, slot)
	}
	group.Go(func() { s.serve(ctx, tasks, w) })
}

// serve runs tasks until the dispatcher has no more, or one vacates the slot. It never waits for a
// task with a deferred outcome.
func (s *Scheduler[T, D]) serve(ctx context.Context, tasks <-chan task[T], w *worker) {
	var last *Deferred[D]
	defer func() { s.flush(last) }()
	for open := true; open && !w.vacated; {
		var t task[T]
		select {
		case t, open = <-tasks:
		default:
			s.flush(last)
			t, open = <-tasks
		}
		if open {
			last = s.work(ctx, t, w, last)
		}
	}
}

// work runs a task and finishes the previous outcome. It returns the task's outcome if that is deferred.
func (s *Scheduler[T, D]) work(ctx context.Context, t task[T], w *worker, previous *Deferred[D]) *Deferred[D] {
	started, announced := t.started, false
	t.started = nil
	announce := func(runs bool) {
		if announced {
			return
		}
		announced = true
		if s.limits.decide(runs); started != nil {
			started <- runs
		}
	}
	a := Attempt[T]{Item: t.item, Slot: w.slot, Awaited: t.awaited, Begin: func() { announce(true) }}
	a.Vacate = func() {
		if s.Attempted != nil {
			s.Attempted(t.item, w.slot, Outcome[D]{Status: Completed, Ran: true})
		}
		w.vacate()
	}
	if previous != nil {
		a.Carry = previous.Success
	}
	o := s.attempts(ctx, a, w)
	s.flush(previous)
	finish := func(o Outcome[D]) {
		defer s.working.Done()
		defer announce(false)
		if s.Attempted != nil && !w.vacated {
			s.Attempted(t.item, w.slot, o)
		}
		if o.Status == Pending {
			s.leave(t)
			return
		}
		s.finish(ctx, t, o)
	}
	if o.Deferred == nil {
		finish(o)
	} else {
		o.Deferred.finish = finish
	}
	return o.Deferred
}

// attempts attempts an item, up to Retries more times.
func (s *Scheduler[T, D]) attempts(ctx context.Context, a Attempt[T], w *worker) (o Outcome[D]) {
	delay := s.RetryDelay
	for a.Number = 1; s.Starting.Err() == nil; a.Number++ {
		a.WillRetry = a.Number <= s.Retries
		o = s.Attempt(ctx, a)
		a.Awaited = false // an item that has started keeps its retries
		if !o.Ran || !o.Retryable || !a.WillRetry || w.vacated || s.Starting.Err() != nil {
			break
		}
		if s.Retrying != nil {
			s.Retrying(a, o, delay)
		}
		retry.Sleep(s.Starting, delay+rand.N(delay/4+1))
		delay = max(delay, min(2*delay, maxRetryDelay))
	}
	return o
}
