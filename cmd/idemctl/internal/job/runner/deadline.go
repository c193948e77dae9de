package runner

import (
	"sync"
	"time"
)

// Deadline shortens the time between SIGTERM and SIGKILL, also if SIGTERM was already sent. It is safe for concurrent use.
type Deadline struct {
	reached chan struct{}
	reach   func()

	mu     sync.Mutex
	timers []*time.Timer
}

// NewDeadline returns a Deadline that is not yet set. The caller must stop it.
func NewDeadline() *Deadline {
	reached := make(chan struct{})
	return &Deadline{reached: reached, reach: sync.OnceFunc(func() { close(reached) })}
}

// EndBefore makes a command that is being stopped end before t. It gets two thirds of the time until then; the rest is for
// killing its processes on a busy machine.
func (d *Deadline) EndBefore(t time.Time) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.timers = append(d.timers, time.AfterFunc(time.Until(t)/3*2, d.reach))
}

// Stop releases the timers.
func (d *Deadline) Stop() {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, timer := range d.timers {
		timer.Stop()
	}
}

// done returns a channel that is closed when SIGKILL is due. That of a nil Deadline never is.
func (d *Deadline) done() <-chan struct{} {
	if d == nil {
		return nil
	}
	return d.reached
}
