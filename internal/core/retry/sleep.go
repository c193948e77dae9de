package retry

import (
	"context"
	"time"
)

// Sleep waits for d. It returns false if ctx ends first.
func Sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}

// AfterEnd calls fn when ctx has ended and d has passed, unless stop is called first. stop waits for fn.
func AfterEnd(ctx context.Context, d time.Duration, fn func()) (stop func()) {
	wanted, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	forget := context.AfterFunc(ctx, func() {
		defer close(done)
		if Sleep(wanted, d) {
			fn()
		}
	})
	return func() {
		cancel()
		if !forget() {
			<-done
		}
	}
}
