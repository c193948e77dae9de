// Package groupcommit lets concurrent callers share their writes. There is no goroutine that
// writes, and no delay to gather more: a caller that finds nobody at work leads, which is to
// write what has queued, and to hand over to a caller that has queued meanwhile. A goroutine of
// its own would cost a lone caller two switches for each write, on an idle machine as long as
// the sync itself.
package groupcommit

import (
	"context"
	"runtime"
	"slices"
	"sync"
)

// Queue groups operations of type T. Its fields must be set before the first call.
type Queue[T any] struct {
	// Write writes a group, which is empty after Flush. It is called by one caller at a time.
	// If it returns a channel it has not begun, and is called again when that is closed. It may
	// keep the values, but not the group or an Op.
	Write func(group []*Op[T]) (busy <-chan struct{})
	// Serve, unless nil, replaces Write for a writer that must first wait for something. It calls gather
	// once it can write, and the others may be taken back until then. If it returns without that call,
	// only first has its outcome. Flush is not allowed.
	Serve func(first T, gather func() []T)
	// Joins reports whether an operation may be in a group that begins with first.
	Joins func(first, op T) bool
	// Size is what an operation counts towards MaxBytes.
	Size func(T) int

	// MaxOps and MaxBytes bound a group. Write may change them for the next one.
	MaxOps, MaxBytes int

	mu    sync.Mutex
	queue []*Op[T]
	led   bool // somebody writes, or is about to
	flush bool // a group is wanted although nobody may have queued
	idle  sync.Cond

	callers int      // that are in Do
	spare   []*Op[T] // blank ones, kept only while there are callers

	crowded bool // callers met in the last group, or queued behind it. Only the leader uses it
}

// Op is an operation on its way.
type Op[T any] struct {
	Value    T
	answered bool
	wake     chan signal
}

// signal is what a waiting caller does next.
type signal int

const (
	done signal = iota + 1 // go on: the operation has its outcome
	lead                   // write what is queued, the own operation first
	look                   // wait on: the operation was not begun and is queued again
)

// Answer lets the caller go on before the group is written. Write calls it at most once for an
// operation, and does not touch its outcome afterwards.
func (op *Op[T]) Answer() {
	op.answered = true
	op.wake <- done
}

// Do queues an operation and returns when it is written or answered; what became of it is in
// the value. If ctx ends while the operation is still queued it is taken back, and Do returns
// the error of ctx.
func (q *Queue[T]) Do(ctx context.Context, value T) error {
	op, leads := q.enter(value)
	for {
		if leads {
			q.lead()
		}
		next, err := q.await(ctx, op)
		if err != nil || next == done {
			q.leave(op) // not deferred: after a panic of Write, op may still be in use
			return err
		}
		leads = next == lead
	}
}

// enter queues an operation, and reports whether its caller has to lead.
func (q *Queue[T]) enter(value T) (op *Op[T], leads bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if last := len(q.spare) - 1; last >= 0 {
		op, q.spare = q.spare[last], q.spare[:last]
	} else {
		op = &Op[T]{wake: make(chan signal, 2)}
	}
	op.Value = value
	q.queue = append(q.queue, op)
	q.callers++
	return op, q.appoint()
}

// leave keeps an Op that is over for a later caller. Its channel is empty, because done is the last
// signal and withdraw takes all.
func (q *Queue[T]) leave(op *Op[T]) {
	q.mu.Lock()
	defer q.mu.Unlock()
	switch q.callers--; {
	case q.callers == 0: // a channel must not outlive the synctest bubble that has made it
		q.spare = nil
	case !op.answered: // otherwise the leader may still look at it
		*op = Op[T]{wake: op.wake}
		q.spare = append(q.spare, op)
	}
}

// await returns what to do next, or the error of ctx if the operation was taken back.
func (q *Queue[T]) await(ctx context.Context, op *Op[T]) (signal, error) {
	if ctx.Done() == nil { // a receive is much cheaper than a select
		return <-op.wake, nil
	}
	select {
	case next := <-op.wake: // even if ctx has ended
		return next, nil
	default:
	}
	select {
	case next := <-op.wake:
		return next, nil
	case <-ctx.Done():
		if q.withdraw(op) {
			return 0, ctx.Err()
		}
		return <-op.wake, nil // it is being written: say what becomes of it
	}
}

// Flush has Write called, soon, also if nobody queues an operation.
func (q *Queue[T]) Flush() {
	q.mu.Lock()
	q.flush = true
	leads := q.appoint()
	q.mu.Unlock()
	if leads {
		q.lead()
	}
}

// Wait waits until nobody writes. Nobody may queue anything any more.
func (q *Queue[T]) Wait() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.idle.L = &q.mu
	for q.led {
		q.idle.Wait()
	}
}

// appoint reports whether the caller has to lead. It holds mu.
func (q *Queue[T]) appoint() bool {
	if q.led {
		return false
	}
	q.led = true
	return true
}

// withdraw takes an operation back if nobody has begun to write it.
func (q *Queue[T]) withdraw(op *Op[T]) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	i := slices.Index(q.queue, op)
	if i < 0 {
		return false
	}
	q.queue = slices.Delete(q.queue, i, i+1)
	for len(op.wake) > 0 {
		if <-op.wake == lead {
			q.led = false
			q.handOver()
		}
	}
	return true
}

// lead writes one group and answers who is in it. To enlarge groups without a timer, it first
// yields to the callers that the last group released. A single caller does not yield.
func (q *Queue[T]) lead() {
	if q.crowded {
		runtime.Gosched() // callers of the last group are about to come back: their next operations join this one
	}
	group, busy := q.write()
	if busy != nil {
		q.mu.Lock()
		q.queue = append(group, q.queue...)
		q.flush = true // what Write has put off is still there
		for _, op := range group {
			if len(op.wake) == 0 {
				op.wake <- look
			}
		}
		q.mu.Unlock()
		go func() {
			<-busy
			q.mu.Lock()
			defer q.mu.Unlock()
			q.led = false
			q.handOver()
		}()
		return
	}
	for _, op := range group {
		if !op.answered {
			op.wake <- done
		}
	}
	q.mu.Lock()
	q.led = false
	q.crowded = len(group) > 1 || len(q.queue) > 0
	another := q.handOver()
	q.idle.Broadcast()
	q.mu.Unlock()
	if another {
		runtime.Gosched() // whoever is woken last runs next: the disk waits for nobody else
	}
}

// write calls Write or Serve, and returns the operations that it has taken from the queue.
func (q *Queue[T]) write() (group []*Op[T], busy <-chan struct{}) {
	if q.Serve == nil {
		group = q.gather(q.MaxOps)
		return group, q.Write(group)
	}
	q.mu.Lock()
	first := q.queue[0].Value // the leader's own
	q.mu.Unlock()
	q.Serve(first, func() []T {
		group = q.gather(q.MaxOps)
		values := make([]T, len(group))
		for i, op := range group {
			values[i] = op.Value
		}
		return values
	})
	if group == nil {
		group = q.gather(1)
	}
	return group, nil
}

// gather takes what is queued and joins the first, without waiting for more.
func (q *Queue[T]) gather(most int) []*Op[T] {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.flush = false
	group := make([]*Op[T], 0, min(len(q.queue), most))
	left, bytes := q.queue[:0], 0
	for _, op := range q.queue {
		full := len(group) == most || bytes >= q.MaxBytes
		if len(group) > 0 && (full || !q.Joins(group[0].Value, op.Value)) {
			left = append(left, op)
			continue
		}
		group = append(group, op)
		bytes += q.Size(op.Value)
	}
	clear(q.queue[len(left):])
	q.queue = left
	return group
}

// handOver finds a leader for what is queued, and reports whether there was anything. That
// one's operation is the first in the queue, so that it is in its group. The caller holds mu.
func (q *Queue[T]) handOver() bool {
	if len(q.queue) == 0 && !q.flush || !q.appoint() {
		return false
	}
	if len(q.queue) == 0 {
		go q.lead()
		return true
	}
	q.queue[0].wake <- lead
	return true
}
