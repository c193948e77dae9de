package schedule

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/idembolt/idem/internal/core/retry"
)

const (
	// maxWaiting bounds the groups that wait for a worker.
	maxWaiting = 1024
	// silence is how long an incomplete group waits for the next item.
	silence = 100 * time.Millisecond
	// blockedAfter is the silence after which a list may be waiting for an item that was set aside.
	blockedAfter = time.Second
)

// pass hands items to one set of workers.
type pass[T Item, D any] struct {
	*Scheduler[T, D]
	groups  chan []task[T]
	workers sync.WaitGroup
	slots   int          // that have a worker
	busy    atomic.Int64 // groups that were sent, and still have an attempt to make
	group   []task[T]    // not sent yet
	blocked bool         // the list has been silent for blockedAfter, and nothing was running
}

// dispatch runs the pending items that next returns, Workers groups at a time. A group holds its
// worker from before its claims until its outcomes are durable or it calls Attempt.Vacate, which
// bounds the number of items that a crash interrupts.
func (s *Scheduler[T, D]) dispatch(ctx context.Context, next func(*pass[T, D], context.Context) (task[T], bool)) {
	waiting := 0
	if s.Begin != nil { // workers that share a sync all ask for their next group immediately after it
		waiting = min(s.Workers, maxWaiting)
	}
	p := &pass[T, D]{Scheduler: s, groups: make(chan []task[T], waiting)}
	defer p.workers.Wait()
	if s.Draining != nil {
		defer s.Draining()
	}
	defer close(p.groups)
	defer p.send(ctx)
	for s.mayStart() {
		t, ok := next(p, ctx)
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
			t.isNew = o.Cause == NotStarted
			p.start(ctx, t)
		}
	}
}

// next returns the next item of the list, or a postponed one if the list has ended or is blocked.
// Without either, the other items that were set aside get their turn.
func (p *pass[T, D]) next(ctx context.Context) (task[T], bool) {
	if p.InOrder() && !p.awaitPrevious(ctx) {
		return task[T]{}, false
	}
	for !p.listEnded {
		items, room := p.Queue.items, p.room()
		if room != nil {
			items = nil
		}
		if p.blocked = p.blocked && len(items) == 0; p.blocked && p.postponed > 0 {
			break
		}
		if room != nil {
			p.send(ctx)
		}
		var silent <-chan time.Time
		if len(items) == 0 && (len(p.group) > 0 || p.ListMayWait && (p.busy.Load() > 0 || p.hasSetAside())) {
			silent = time.After(silence)
		}
		select {
		case it, ok := <-items:
			if p.silent, p.blocked, p.listEnded = 0, false, !ok; ok {
				return task[T]{item: it}, true
			}
		case <-room:
		case <-p.Starting.Done():
			return task[T]{}, false
		case <-silent:
			if p.busy.Load() < int64(p.Workers) {
				p.send(ctx)
			}
			if p.silent += silence; p.ListMayWait && p.silent >= blockedAfter && p.busy.Load() == 0 && p.hasSetAside() {
				p.blocked = true
				return p.nextPostponed()
			}
		}
	}
	return p.nextPostponed()
}

// room returns nil unless the reading has to pause. See Work.Room.
func (s *Scheduler[T, D]) room() <-chan struct{} {
	if s.Room == nil {
		return nil
	}
	return s.Room()
}

// start adds a task to the next group. Only the worker finds out whether the item runs, so start
// waits for that where the next item depends on it. Without that wait, other workers would start
// later items while one triggers FailFast, and every call would get a little further past it.
func (p *pass[T, D]) start(ctx context.Context, t task[T]) {
	if p.Delay > 0 || p.MayFailFast != nil && p.MayFailFast(t.item) {
		if !retry.Sleep(p.Starting, time.Until(p.nextStart)) {
			p.leave(t)
			return
		}
		t.started = make(chan bool, 1)
	}
	p.group = append(p.group, t)
	if len(p.group) >= p.GroupSize || t.started != nil || p.wouldReachLimit(len(p.group)) {
		p.send(ctx)
	}
	if t.started != nil && <-t.started {
		p.nextStart = time.Now().Add(p.Delay)
	}
}

// send hands the group to a worker, unless it is empty.
func (p *pass[T, D]) send(ctx context.Context) {
	if len(p.group) == 0 {
		return
	}
	if p.slots < p.Workers {
		p.slots++
		p.startWorker(ctx, p.slots)
	}
	p.limits.reserve(len(p.group))
	p.working.Add(len(p.group))
	p.busy.Add(1)
	p.groups <- p.group
	p.group = nil
}
