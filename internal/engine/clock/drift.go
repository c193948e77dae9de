package clock

import "time"

const (
	// driftDivisor limits corrections to 100 ppm of elapsed time, several times a crystal's usual
	// error.
	driftDivisor = 10_000
	// driftInterval is how often a running clock is corrected. It allows more than smallestSkip.
	driftInterval = 10 * time.Minute
)

// drift returns how far store time, which is now, should move towards the wall clock because the
// machine may have mismeasured the elapsed time. The limit keeps it from following a step.
func (m *Machine) drift(r Reading, now time.Time, elapsed time.Duration) time.Duration {
	if !r.Drifts || elapsed <= 0 {
		return 0
	}
	limit := elapsed / driftDivisor
	return max(-limit, min(r.Wall.Sub(m.Wall(now)), limit))
}

// correctDrift moves v towards the wall clock if that is due, and returns by how much.
func (c *Clock) correctDrift(v *view, r Reading, up time.Duration) time.Duration {
	elapsed := r.Uptime + r.Slept - c.corrected
	if elapsed < driftInterval {
		return 0
	}
	c.corrected += elapsed
	d := v.machine.drift(r, v.base.Add(up), elapsed)
	if d.Abs() < smallestSkip {
		return 0
	}
	v.advance(d)
	if d < 0 { // Now has returned nothing beyond nextWake, and must not go back
		v.pausedUntil = max(v.pausedUntil, time.Duration(c.nextWake.Load())) - d
	}
	return d
}
