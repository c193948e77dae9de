package protocol

import (
	"sync"
	"time"
)

// maxOperations bounds the memory of a Pace: routes named by a callback may be as
// many as clients like.
const maxOperations = 256

// Pace keeps a moving average of how long handlers take, by operation. It is safe for concurrent use.
type Pace struct {
	mu         sync.Mutex
	operations map[string]time.Duration
}

// NewPace returns a Pace that knows nothing yet.
func NewPace() *Pace { return &Pace{operations: make(map[string]time.Duration)} }

// Add takes a run into account: each weighs a quarter, so that one whose
// behaviour changes is followed within a few requests.
func (p *Pace) Add(operation string, took time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	average, known := p.operations[operation]
	switch {
	case known:
		p.operations[operation] = average + (took-average)/4
	case len(p.operations) < maxOperations:
		p.operations[operation] = took
	}
}

// Remaining estimates how much longer a run needs, at least a second. A run that
// is over the average, or the first of its operation, gets the guard's guess. Elapsed
// may be negative: a store's clock can be ahead of this machine's.
func (p *Pace) Remaining(operation string, elapsed, guess time.Duration) time.Duration {
	elapsed = max(elapsed, 0)
	p.mu.Lock()
	average, known := p.operations[operation]
	p.mu.Unlock()
	if known && average > elapsed {
		guess = average - elapsed
	}
	return max(guess, time.Second)
}
