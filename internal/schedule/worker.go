package schedule

import (
	"context"
	"math/rand/v2"
	"time"

	"github.com/idembolt/idem/internal/core/retry"
)

// maxRetryDelay is where the delay between attempts stops doubling.
const maxRetryDelay = 5 * time.Minute

// Attempt is one try at an item.
type Attempt[T any] struct {
	Item   T
	Worker *Worker[T]
	// Number counts the attempts at the item in this call, from 1.
	Number int
	// WillRetry means that another attempt may follow a failure.
	WillRetry bool
	// Awaited means that the call has found the item in progress elsewhere, and has not started it.
	Awaited bool
	// Begin must be called when the item is claimed and its work starts.
	Begin func()
}

// Worker runs one item at a time.
type Worker[T any] struct {
	// Slot numbers the workers, from 1.
	Slot int

	tasks    <-chan task[T]
	reserved *task[T]
}

// Reserve returns the item that the worker attempts next, if one is available without waiting. The
// worker gets no other item before that one, but does not attempt it if the batch has stopped. Only
// an attempt of the worker may call Reserve.
func (w *Worker[T]) Reserve() (it T, ok bool) {
	if w.reserved == nil {
		select {
		case t, open := <-w.tasks:
			if !open {
				return it, false
			}
			w.reserved = &t
		default:
			return it, false
		}
	}
	return w.reserved.item, true
}

// next waits for a task, unless the worker has reserved one.
func (w *Worker[T]) next() (t task[T], ok bool) {
	if w.reserved != nil {
		t, w.reserved = *w.reserved, nil
		return t, true
	}
	t, ok = <-w.tasks
	return t, ok
}

// serve runs tasks until the dispatcher has no more.
func (s *Scheduler[T, D]) serve(ctx context.Context, w *Worker[T]) {
	for t, ok := w.next(); ok; t, ok = w.next() {
		s.work(ctx, t, w)
		s.working.Done()
	}
}

// work runs a task.
func (s *Scheduler[T, D]) work(ctx context.Context, t task[T], w *Worker[T]) {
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
	defer announce(false)
	o := s.attempts(ctx, Attempt[T]{Item: t.item, Worker: w, Awaited: t.awaited, Begin: func() { announce(true) }})
	if s.Attempted != nil {
		s.Attempted(t.item, w.Slot, o)
	}
	if o.Status == Pending {
		s.leave(t)
		return
	}
	s.finish(ctx, t, o)
}

// attempts attempts an item, up to Retries more times.
func (s *Scheduler[T, D]) attempts(ctx context.Context, a Attempt[T]) (o Outcome[D]) {
	delay := s.RetryDelay
	for a.Number = 1; s.Starting.Err() == nil; a.Number++ {
		a.WillRetry = a.Number <= s.Retries
		o = s.Attempt(ctx, a)
		a.Awaited = false // an item that has started keeps its retries
		if !o.Ran || !o.Retryable || !a.WillRetry || s.Starting.Err() != nil {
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
