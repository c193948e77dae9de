package schedule

import (
	"context"
	"iter"
	"slices"
	"sync/atomic"
	"time"
)

// Source is a list that a Queue reads.
type Source[T any] struct {
	// Items yields the list. An error ends it, and stops the batch when that gets there.
	Items iter.Seq2[T, error]
	// Ahead is how many items the queue holds.
	Ahead int
	// Size is the length of a list that is finite and cannot stall, and otherwise nil.
	Size *int64
}

// Queue reads a list ahead of the batch, so that a list that stalls never keeps the batch from stopping.
type Queue[T any] struct {
	items  chan T
	err    atomic.Pointer[error] // why the list ended early
	finite bool

	size  atomic.Pointer[int64] // nil until the length is known
	sized chan struct{}         // closed when the reader has set size
	close context.CancelFunc
}

// ReadAhead starts to read a list. One of signals ends when the user stops the batch. The caller must
// close the queue.
func ReadAhead[T any](from Source[T], signals ...context.Context) *Queue[T] {
	open, cancel := context.WithCancel(context.Background())
	q := &Queue[T]{items: make(chan T, from.Ahead), finite: from.Size != nil, sized: make(chan struct{}), close: cancel}
	q.size.Store(from.Size)
	signalled := func() bool {
		return slices.ContainsFunc(signals, func(ctx context.Context) bool { return ctx.Err() != nil })
	}
	go func() {
		defer close(q.items)
		var n int64
		for it, err := range from.Items {
			if err != nil {
				if !signalled() { // otherwise that is the likely cause
					q.err.Store(new(err))
				}
				q.size.Store(nil)
				return
			}
			if open.Err() != nil {
				return
			}
			select {
			case q.items <- it:
				n++
			case <-open.Done():
				return
			}
		}
		if q.finite || !signalled() { // Ctrl-C also ends a pipe's writer, or a sequence that watches for it
			q.size.Store(&n)
			close(q.sized)
		}
	}()
	return q
}

// Size returns the length of the list, or nil while that is unknown.
func (q *Queue[T]) Size() *int64 { return q.size.Load() }

// Err returns the error that has ended the list, or nil.
func (q *Queue[T]) Err() error {
	if err := q.err.Load(); err != nil {
		return *err
	}
	return nil
}

// Close stops the reading. A read cannot be cancelled, so the goroutine of a list that has stalled
// ends with that read or with the process.
func (q *Queue[T]) Close() { q.close() }

// next returns the next item. Without one, ended reports whether the list has no more, rather than ctx or stalled having come first.
func (q *Queue[T]) next(ctx context.Context, stalled <-chan time.Time) (it T, ok, ended bool) {
	select {
	case it, ok = <-q.items:
		return it, ok, !ok
	case <-ctx.Done():
	case <-stalled:
	}
	return it, false, false
}

// CloseAndWait is Close, and then waits for the goroutine unless the list stalls.
func (q *Queue[T]) CloseAndWait() {
	q.close()
	stalled := time.After(stallTime)
	for ok := true; ok; {
		_, ok, _ = q.next(context.Background(), stalled)
	}
}
