package retry

import (
	"context"
	"sync"
	"time"
)

// shareWithin is how long after its first write a context accepts others. It is also the most time
// that one of them loses from its limits.
const shareWithin = time.Millisecond

// Writes makes the contexts of one store's writes. A file answers its callers in groups, so their
// next writes begin together, and can share one context and its timers. It is safe for concurrent use.
type Writes struct {
	Wait
	// Stop is as for Wait.Context.
	Stop <-chan struct{}
	// Share lets writes share a context, which then outlasts some of them. It suits only a file store
	// itself: a wrapper may hold a resource until the context of its write ends.
	Share bool

	mu     sync.Mutex
	newest *sharedContext
}

// sharedContext ends with its last user.
type sharedContext struct {
	ctx   context.Context //nolint:containedctx // it is what the writes share
	leave func()
	began time.Time
	users int // guarded by Writes.mu
}

// Begin is Wait.Context without a parent. The caller must call end exactly once.
func (w *Writes) Begin() (ctx context.Context, end func()) {
	if !w.Share {
		return w.Context(context.Background(), w.Stop)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.newest == nil || w.newest.users == 0 || time.Since(w.newest.began) >= shareWithin {
		w.newest = w.newShared()
	}
	w.newest.users++
	return w.newest.ctx, w.newest.leave
}

func (w *Writes) newShared() *sharedContext {
	s := &sharedContext{began: time.Now()}
	ctx, cancel := w.Context(context.Background(), w.Stop)
	s.ctx = ctx
	s.leave = func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		s.users--
		if s.users == 0 {
			cancel()
		}
	}
	return s
}
