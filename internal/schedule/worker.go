package schedule

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/idembolt/idem/internal/core/retry"
)

// maxRetryDelay is where the delay between attempts stops doubling.
const maxRetryDelay = 5 * time.Minute

// maxPauses is the number of pauses after which an item goes behind the untried ones.
const maxPauses = 3

// Attempt is a worker's current try at an item.
type Attempt[T Item, D any] struct {
	Item T
	// Slot numbers the workers, from 1.
	Slot int
	// Number counts the attempts at the item in this call, from 1. One that was paused does not count.
	Number int
	// WillRetry means that another attempt may follow a failure.
	WillRetry bool
	// Awaited means that the call has found the item in progress elsewhere, and has not started it.
	Awaited bool
	// New means that LookUp has returned the cause NotStarted, and no attempt has been made since.
	New bool
	// Detail is that of the outcome which the attempt's last step has returned.
	Detail D

	worker    *worker[T, D]
	task      task[T]
	outcome   Outcome[D] // Pending until a step returns another
	announced bool       // the dispatcher knows whether the item runs
	pauses    int
}

// Start must be called when the item is claimed and its work starts.
func (a *Attempt[T, D]) Start() {
	a.outcome = Outcome[D]{Status: Interrupted, Cause: Ran} // unless Work.Perform returns
	a.announce(true)
}

// Vacate may be called once, by a work that has succeeded and has only to wait. The next item then
// gets the slot, and this attempt is the item's last.
func (a *Attempt[T, D]) Vacate(ctx context.Context) {
	w := a.worker
	if w.Attempted != nil {
		w.Attempted(a.Item, w.slot, Outcome[D]{Status: Completed, Cause: Ran})
	}
	w.vacated = true
	w.startWorker(ctx, w.slot)
}

func (a *Attempt[T, D]) announce(runs bool) {
	if a.announced {
		return
	}
	a.announced = true
	if a.worker.limits.decide(runs); a.task.started != nil {
		a.task.started <- runs
	}
}

// worker runs the tasks of one slot.
type worker[T Item, D any] struct {
	*pass[T, D]
	slot    int
	vacated bool
	held    []*Attempt[T, D] // taken, and not yet reported
}

func (p *pass[T, D]) startWorker(ctx context.Context, slot int) {
	(&worker[T, D]{pass: p, slot: slot}).launch(ctx)
}

// launch runs the worker in a new goroutine, and in another whenever runtime.Goexit ends that.
func (w *worker[T, D]) launch(ctx context.Context) {
	w.workers.Go(func() {
		returned := false
		defer func() {
			if !returned {
				w.launch(ctx)
			}
		}()
		w.report(ctx, nil)
		w.serve(ctx)
		returned = true
	})
}

// serve works until the dispatcher has no more tasks, or an item vacates the slot.
func (w *worker[T, D]) serve(ctx context.Context) {
	for !w.vacated {
		group, open := w.take()
		if !open && len(w.held) == 0 {
			return
		}
		if len(group) == 0 {
			w.recordSuccesses(ctx, nil)
		} else {
			w.try(ctx, group)
		}
	}
}

// try runs a group, and repeats those of its attempts that are not the last.
func (w *worker[T, D]) try(ctx context.Context, group []*Attempt[T, D]) {
	defer w.busy.Add(-1)
	for delay := w.RetryDelay; len(group) > 0; {
		w.awaitPause(ctx, group)
		w.run(ctx, w.begin(ctx, group))
		group = slices.DeleteFunc(group, w.isLast)
		w.report(ctx, group)
		if slices.ContainsFunc(group, func(a *Attempt[T, D]) bool { return a.outcome.Status != Paused }) {
			w.awaitRetry(ctx, group, delay)
			delay = max(delay, min(2*delay, maxRetryDelay))
		}
	}
}

// recordSuccesses precedes every wait, so that the worker holds no claim then. waiting are the
// attempts that it has yet to make.
func (w *worker[T, D]) recordSuccesses(ctx context.Context, waiting []*Attempt[T, D]) {
	if len(w.held) > len(waiting) {
		w.begin(ctx, nil)
		w.report(ctx, waiting)
	}
}

func (w *worker[T, D]) awaitPause(ctx context.Context, group []*Attempt[T, D]) {
	for w.PausedUntil != nil && w.Starting.Err() == nil && time.Until(w.PausedUntil()) > 0 {
		w.recordSuccesses(ctx, group)
		retry.Sleep(w.Starting, time.Until(w.PausedUntil()))
	}
}

// take returns the next attempts. It does not wait for them while a success is unrecorded.
func (w *worker[T, D]) take() (group []*Attempt[T, D], open bool) {
	var tasks []task[T]
	select {
	case tasks, open = <-w.groups:
	default:
		if len(w.held) > 0 {
			return nil, true
		}
		tasks, open = <-w.groups
	}
	for _, t := range tasks {
		group = append(group, &Attempt[T, D]{Item: t.item, Slot: w.slot, Number: t.tries, Awaited: t.awaited, worker: w, task: t})
	}
	w.held = append(w.held, group...)
	return group, open
}

// begin records the worker's unrecorded successes, and claims the group unless the batch has
// stopped. It returns the attempts that are to run.
func (w *worker[T, D]) begin(ctx context.Context, group []*Attempt[T, D]) (claimed []*Attempt[T, D]) {
	if w.Starting.Err() != nil {
		group = nil
	}
	for _, a := range group {
		if a.outcome.Status != Paused {
			a.Number++
		}
		a.New = a.task.isNew && a.outcome.Status == Pending
		a.WillRetry, a.Awaited = a.Number <= w.Retries, a.Awaited && a.Number == 1 // an item that has started keeps its retries
	}
	if w.Begin == nil {
		return group
	}
	var successes []*Attempt[T, D]
	for _, a := range w.held {
		if a.outcome.Status == Unrecorded {
			a.outcome.Status, successes = Interrupted, append(successes, a) // unless Begin returns
		}
	}
	recorded, begun := w.Begin(ctx, successes, group)
	setOutcomes(successes, recorded)
	setOutcomes(group, begun)
	return slices.DeleteFunc(slices.Clone(group), func(a *Attempt[T, D]) bool { return a.outcome.Status != Claimed })
}

func (w *worker[T, D]) run(ctx context.Context, claimed []*Attempt[T, D]) {
	if len(claimed) == 0 {
		return
	}
	outcomes := w.Perform(ctx, claimed)
	setOutcomes(claimed, outcomes)
	w.watchForOutage(outcomes)
}

func setOutcomes[T Item, D any](attempts []*Attempt[T, D], outcomes []Outcome[D]) {
	for i, a := range attempts {
		a.outcome, a.Detail = outcomes[i], outcomes[i].Detail
		if a.outcome.Status == Paused {
			a.pauses++
		}
	}
}

// isLast reports whether no retry follows an attempt.
func (w *worker[T, D]) isLast(a *Attempt[T, D]) bool {
	repeats := a.outcome.Cause == Retryable && a.WillRetry || a.outcome.Status == Paused && a.pauses < maxPauses
	return !repeats || w.vacated || w.Starting.Err() != nil
}

func (w *worker[T, D]) awaitRetry(ctx context.Context, group []*Attempt[T, D], delay time.Duration) {
	w.recordSuccesses(ctx, group)
	if w.Retrying != nil {
		for _, a := range group {
			w.Retrying(a, a.outcome, delay)
		}
	}
	retry.Sleep(w.Starting, delay+rand.N(delay/4+1))
}

// report finishes the held attempts that have a final outcome, which those in retried have not. It
// drops each before it calls anything, so that a new goroutine can continue.
func (w *worker[T, D]) report(ctx context.Context, retried []*Attempt[T, D]) {
	for i := 0; i < len(w.held); {
		a := w.held[i]
		if len(retried) > 0 && retried[0] == a {
			retried, i = retried[1:], i+1
		} else if a.outcome.Status == Unrecorded {
			i++
		} else {
			w.held = slices.Delete(w.held, i, i+1)
			w.finishAttempt(ctx, a)
		}
	}
}

func (w *worker[T, D]) finishAttempt(ctx context.Context, a *Attempt[T, D]) {
	defer w.working.Done()
	defer a.announce(false)
	if w.Attempted != nil && !w.vacated {
		w.Attempted(a.Item, w.slot, a.outcome)
	}
	t := a.task
	t.started = nil
	switch a.outcome.Status {
	case Pending:
		w.leave(t)
	case Paused:
		t.awaited, t.tries = false, a.Number-1
		w.setAside(&w.behind, t)
	default:
		w.finish(ctx, t, a.outcome)
	}
}
