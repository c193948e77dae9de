package boltfile

import (
	"context"
	"time"
)

const (
	// longHold is how long one holder must keep the file before an Open consults its Patience.
	longHold = time.Second
	// patientLook is the time between two looks after Config.LockTimeout. It is below stoppedAfter,
	// so that the first in line keeps its place.
	patientLook = stoppedAfter / 2
)

// Patience reports whether an Open continues to wait beyond Config.LockTimeout. It is called at
// every look while one holder keeps the file for long.
type Patience func() bool

type patienceKey struct{}

// WithPatience returns the context for an Open that consults p.
func WithPatience(ctx context.Context, p Patience) context.Context {
	return context.WithValue(ctx, patienceKey{}, p)
}

// consultPatience decides whether the timeout is suspended until the next look.
func (o *opening) consultPatience(ctx context.Context, now time.Time) {
	p, given := ctx.Value(patienceKey{}).(Patience)
	o.patient = given && now.Sub(o.change) >= min(longHold, o.config.LockTimeout) && p()
}

// sleep returns the time until the next look.
func (o *opening) sleep() time.Duration {
	left := o.config.LockTimeout - time.Since(o.change)
	if o.patient && left <= 0 {
		return max(o.look, patientLook)
	}
	return min(o.look, left)
}
