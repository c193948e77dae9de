// Package background lets a store end the work that has outlived its callers. Most stores do that
// by failing with ErrClosed. One that stays usable after Close embeds an Owner instead.
package background

import (
	"context"
	"maps"
	"sync"
)

// Owner holds the running tasks of a store. It has no exported methods, so that embedding it adds
// none to the store.
type Owner struct {
	mu    sync.Mutex
	tasks map[chan struct{}]context.CancelCauseFunc // by the channel that closes when the task ends
}

// Holder is a store that embeds an Owner.
type Holder interface{ owner() *Owner }

func (o *Owner) owner() *Owner { return o }

// Add registers a task, which must call ended once, after its last use of the store.
func Add(h Holder, cancel context.CancelCauseFunc) (ended func()) {
	o, done := h.owner(), make(chan struct{})
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.tasks == nil {
		o.tasks = make(map[chan struct{}]context.CancelCauseFunc)
	}
	o.tasks[done] = cancel
	return func() {
		o.mu.Lock()
		defer o.mu.Unlock()
		delete(o.tasks, done)
		close(done)
	}
}

// Stop cancels the running tasks with the cause, and waits until they have ended.
func Stop(h Holder, cause error) {
	o := h.owner()
	o.mu.Lock()
	tasks := maps.Clone(o.tasks)
	o.mu.Unlock()
	for _, cancel := range tasks {
		cancel(cause)
	}
	for done := range tasks {
		<-done
	}
}
