package batch

import (
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/core/rules"
)

const (
	firstPause   = time.Second
	longestPause = 5 * time.Minute // of those without a duration
	pauseBudget  = 15 * time.Minute
)

// Pause marks the error of a batch's function, as for a rate limit: nothing has happened, and the
// item is not to blame. No item starts for d, and then this one runs again, after its finished
// steps. No failure, retry or back-off is counted. Elsewhere, or within another mark, Pause only
// means idem.Retryable.
//
// If d is not positive, the delay begins at a second and doubles until the next success, up to five
// minutes. After three pauses, an item goes behind the untried ones. If the pauses since the last
// success would exceed 15 minutes, as for a daily quota, the batch stops, and its error says when
// to return. A stop ends the wait. If it leaves the item with finished steps, the reports show it as
// failed until it runs again.
//
// err must not be nil. That could stand for a success or for a refusal, so it interrupts the item.
func Pause(err error, d time.Duration) error {
	if err == nil {
		return idem.Unknown(errors.New("batch.Pause was called with a nil error"))
	}
	return idem.Retryable(&pauseError{err, d})
}

type pauseError struct {
	error
	duration time.Duration
}

// Unwrap returns the argument of Pause.
func (e *pauseError) Unwrap() error { return e.error }

// pauseOf returns the pause if that is the outermost mark of err, and otherwise nil.
func pauseOf(err error) *pauseError {
	mark, _ := errors.AsType[rules.Mark](err)
	pause, _ := errors.Unwrap(mark).(*pauseError) //nolint:errorlint // only directly within the mark
	return pause
}

// pauses decides when the items of a batch may start again. It is safe for concurrent use.
type pauses struct {
	mu    sync.Mutex
	until time.Time
	total time.Duration // since the last success
	delay time.Duration // of the last pause without a duration
}

func (p *pauses) end() time.Time {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.until
}

func (p *pauses) succeeded() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.total, p.delay = 0, 0
}

// add begins or extends a pause. The error is that of a batch which must stop instead.
func (p *pauses) add(pause *pauseError) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	d, left := pause.duration, max(0, time.Until(p.until))
	if d <= 0 && left == 0 { // the items that meet one limit together double the delay once
		p.delay = min(max(2*p.delay, firstPause), longestPause)
		d = p.delay
	}
	if d <= left {
		return nil
	}
	if p.until = time.Now().Add(d); d-left > pauseBudget-p.total {
		return fmt.Errorf("the pauses would exceed %v minutes, so run it again after %s: %w",
			pauseBudget.Minutes(), p.until.Format(time.RFC3339), pause.error)
	}
	p.total += d - left
	return nil
}
