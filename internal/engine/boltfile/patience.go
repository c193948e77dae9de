package boltfile

import "time"

const (
	// longHold is how long one holder must keep the file before an Open consults its Patience.
	longHold = time.Second
	// patientLook is the time between two looks after Config.LockTimeout. It is below stoppedAfter,
	// so that the first in line keeps its place.
	patientLook = stoppedAfter / 2
)

// Patience reports whether an Open continues to wait beyond Config.LockTimeout. It is called at
// every look while one holder keeps the file for long, with the time since the Open began.
type Patience func(waited time.Duration) bool

// consultPatience decides whether the timeout is suspended until the next look.
func (o *opening) consultPatience(now time.Time) {
	p := o.config.Patience
	o.patient = p != nil && now.Sub(o.change) >= min(longHold, o.config.LockTimeout) && p(now.Sub(o.began))
}

// sleep returns the time until the next look.
func (o *opening) sleep() time.Duration {
	left := o.config.LockTimeout - time.Since(o.change)
	if o.patient && left <= 0 {
		return max(o.look, patientLook)
	}
	return min(o.look, left)
}
