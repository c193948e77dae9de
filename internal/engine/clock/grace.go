package clock

import (
	"slices"
	"time"
)

const (
	// MaxDowntimes bounds the downtimes of a service that restarts in a loop; the oldest is dropped first.
	MaxDowntimes = 16
	// abandonedAfter is how long visitors preserve the grace period of an absent service.
	abandonedAfter = 7 * 24 * time.Hour
	// renewable is for how long after a downtime a crash restarts its grace period. Some programs never close the store.
	renewable = 3 * 24 * time.Hour
	// keptWhenFull is how long after their expiry visitors preserve records for an absent service on a full disk.
	keptWhenFull = 24 * time.Hour
)

// graceEnd returns the end of a downtime's grace period. Only a crash restarts it.
func (v *view) graceEnd(down Span) time.Time {
	if v.machine.recovered.Sub(down.To) >= renewable {
		return down.To.Add(v.grace)
	}
	return later(down.To, v.machine.recovered).Add(v.grace)
}

// Full keeps the grace period from blocking a full store. A service may now exit without restarting it, and a visitor may remove
// records that expired long ago.
func (c *Clock) Full() {
	c.change(func(v *view, _ Reading) bool {
		if len(v.downtimes) == 0 {
			return false
		}
		if !c.role.Visitor {
			was := v.machine.serving
			v.machine.serving = false
			return was
		}
		oldest := v.downtimes[len(v.downtimes)-1].To.Add(-keptWhenFull)
		if !v.downtimes[0].From.Before(oldest) {
			return false
		}
		v.downtimes = slices.DeleteFunc(slices.Clone(v.downtimes), func(down Span) bool { return !down.To.After(oldest) })
		v.downtimes[0].From = later(v.downtimes[0].From, oldest)
		return true
	})
}

// inGrace returns the downtimes whose grace period has not ended.
func (v *view) inGrace(now time.Time) []Span {
	for i, down := range v.downtimes {
		if now.Before(v.graceEnd(down)) {
			return v.downtimes[i:]
		}
	}
	return nil
}

// wasDown records an interval in which no service answered.
func (v *view) wasDown(down Span) {
	if v.downtimes = v.inGrace(down.To); v.grace > 0 && down.From.Before(down.To) {
		v.downtimes = appendBounded(v.downtimes, down, MaxDowntimes)
	}
}

// GraceOf returns the end of the grace period of a retention that ends at a time, or zero if that is in no downtime.
func (c *Clock) GraceOf(at time.Time) time.Time {
	v := c.view.Load()
	for _, down := range v.downtimes {
		if down.contains(at) && c.role.hasGrace() {
			return v.graceEnd(down)
		}
	}
	return time.Time{}
}

// Expired reports whether a retention that ends at a time is over by now, including its grace period.
func (c *Clock) Expired(at, now time.Time) bool { return !now.Before(at) && !now.Before(c.GraceOf(at)) }

// GraceUntil returns the end of the last grace period, or zero if there is none.
func (c *Clock) GraceUntil() time.Time {
	v := c.view.Load()
	if !c.role.hasGrace() || len(v.downtimes) == 0 {
		return time.Time{}
	}
	return v.graceEnd(v.downtimes[len(v.downtimes)-1])
}

// Removable returns the intervals whose expired items may be removed by now. A visitor leaves downtimes to the
// service, including the present one, unless the service has abandoned the file.
func (c *Clock) Removable(now time.Time) []Span {
	v := c.view.Load()
	downtimes := v.downtimes
	if !c.role.Visitor {
		downtimes = v.inGrace(now)
	}
	var free []Span
	var from time.Time
	for _, down := range downtimes {
		free = append(free, Span{from, down.From})
		from = down.To
	}
	if c.role.Visitor && len(downtimes) > 0 {
		return free
	}
	return append(free, Span{from, now})
}
