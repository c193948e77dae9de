package retry

import (
	"context"
	"time"
)

// holdPoll is how often an overdue renewal checks whether its file is still held.
const holdPoll = 100 * time.Millisecond

// Outlasting returns a File whose writes get patience in addition to FileLimit, to wait for a
// holder such as a backup. held reports whether they are doing so. Without patience, it returns f.
// It is a function because idem's stores embed File, and would export a method.
func Outlasting(f File, patience time.Duration, held func() bool) File {
	if patience > 0 {
		f.patience, f.held = patience, held
	}
	return f
}

// Held reports whether the store is waiting for such a holder. Nobody can take a key over meanwhile.
func (w Wait) Held() bool { return w.outlasts() && w.file.held() }

func (w Wait) outlasts() bool { return w.file != nil && w.file.held != nil }

// Renewal returns the context for the renewal of a lease. It ends at the deadline, or afterwards as
// soon as the store is not Held, so that the renewal keeps its place in line.
func (w Wait) Renewal(parent context.Context, deadline time.Time) (context.Context, context.CancelFunc) {
	if !w.outlasts() {
		return context.WithDeadline(parent, deadline)
	}
	ctx, cancel := context.WithCancelCause(parent)
	timer := time.AfterFunc(time.Until(deadline), func() {
		defer cancel(context.DeadlineExceeded)
		for w.Held() {
			if !Sleep(ctx, holdPoll) {
				return
			}
		}
	})
	return ctx, func() {
		timer.Stop()
		cancel(nil)
	}
}
