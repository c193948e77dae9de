package remote

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/idembolt/idem/internal/core/retry"
)

// This file looks after claims whose callers were given an error while it was open what a server does.

const (
	// most bounds the memory for them. The keys of others are held until their leases end, and then look interrupted.
	most = 10_000
	// firstOrphanPause and longestOrphanPause are between two looks for them.
	firstOrphanPause   = 20 * time.Millisecond
	longestOrphanPause = time.Second
)

// Orphans holds claims that may be in a store, or may still appear there, though nobody works under them. It is safe for concurrent use.
type Orphans[T any] struct {
	remove func(ctx context.Context, claims []T) (left []T)

	mu      sync.Mutex
	claims  []T
	taken   []T // those that remove is working on
	closed  bool
	stop    context.CancelFunc // nil if nobody looks after them
	working sync.WaitGroup
}

// NewOrphans returns an empty list. remove removes the claims that are there, and returns those to look for again. It is never called twice at
// the same time.
func NewOrphans[T any](remove func(ctx context.Context, claims []T) (left []T)) *Orphans[T] {
	return &Orphans[T]{remove: remove}
}

// Add has a claim looked for, at once and from time to time, until remove does not return it any more.
func (l *Orphans[T]) Add(claim T) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed || len(l.claims) >= most {
		return
	}
	l.claims = append(l.claims, claim)
	if l.stop == nil {
		ctx, stop := context.WithCancel(context.Background())
		l.stop = stop
		l.working.Go(func() { l.work(ctx) })
	}
}

// Contains reports whether a matching claim may still be removed. A store must not write such a claim again: it would be live, and
// could not be told from the orphan.
func (l *Orphans[T]) Contains(match func(T) bool) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.ContainsFunc(l.claims, match) || slices.ContainsFunc(l.taken, match)
}

// Close gives up what is left, and returns when nothing is being removed any more.
func (l *Orphans[T]) Close() {
	l.mu.Lock()
	l.closed = true
	if l.stop != nil {
		l.stop()
	}
	l.mu.Unlock()
	l.working.Wait()
}

func (l *Orphans[T]) work(ctx context.Context) {
	for pause := firstOrphanPause; l.putBack(l.remove(ctx, l.take())); pause = min(2*pause, longestOrphanPause) {
		if !retry.Sleep(ctx, pause) {
			return
		}
	}
}

func (l *Orphans[T]) take() []T {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.taken, l.claims = l.claims, nil
	return slices.Clone(l.taken)
}

// putBack reports whether there are any, with those that have come meanwhile. If not, the next one begins anew.
func (l *Orphans[T]) putBack(left []T) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.taken, l.claims = nil, append(left, l.claims...)
	if len(l.claims) > 0 {
		return true
	}
	l.stop()
	l.stop = nil
	return false
}
