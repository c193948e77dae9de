// Package clock keeps store time, which advances by elapsed time and ignores steps of the wall clock, and the grace
// period after downtime. See docs/adr/0023-store-time-is-elapsed-time.md.
//
// Within a boot, the kernel's monotonic clocks measure elapsed time, and a step changes only the
// offset between the wall clock and store time. Between boots, downtime is estimated from the wall
// clock minus that offset. An implausible downtime counts as none, and becomes an offset.
//
// If a job crashes during a night of brief wakes, its lease ends at the latest when the machine has
// been awake for the length of the lease after the night.
package clock

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// Clock is the time of an open store. It is safe for concurrent use.
type Clock struct {
	source  Source
	opened  time.Time // carries the monotonic reading
	started time.Time // store time
	role    Role
	// serviceFrom is the store time from which the holder counts as a service, or zero if it has from the start.
	serviceFrom time.Time

	synchronized Synchronized

	mu        sync.Mutex    // held to replace view
	draft     view          // guarded by mu; most calls of change discard it, so they allocate nothing
	corrected time.Duration // guarded by mu; the time since boot at the last check for drift
	view      atomic.Pointer[view]
	nextWake  atomic.Int64 // when to check for a suspend again, as time since opened
}

// view is the part of a Clock that changes. It is immutable once published.
type view struct {
	base      time.Time // store time minus the monotonic time since opened
	machine   Machine
	grace     time.Duration
	downtimes []Span // oldest first

	pausedUntil time.Duration // store time stands still until this time since opened
}

// advance moves store time by d.
func (v *view) advance(d time.Duration) {
	v.base, v.machine.zero = v.base.Add(d), v.machine.zero.Add(d)
}

// Role is how an opening takes part in grace periods.
type Role struct {
	// Grace is the length of a grace period. Not positive means none.
	Grace time.Duration
	// Probation is how long the opening must last before a file that has never had a service gets one.
	Probation time.Duration
	// Visitor is not a service: it does not use up the service's grace period, and has none unless it Observes that.
	Visitor, Observes bool
}

func (r Role) hasGrace() bool { return !r.Visitor || r.Observes }

// wakeInterval is how often Now checks for a suspend, which takes system calls.
const wakeInterval = 10 * time.Millisecond

// State is what a store keeps of its time between two openings.
type State struct {
	Now         time.Time // the highest time ever seen
	ServedUntil time.Time // when a service was last known to be up; zero if never
	Downtimes   []Span    // whose grace was not over, oldest first
}

// Span is an interval of time, its beginning excluded and its end included.
type Span struct{ From, To time.Time }

func (s Span) contains(t time.Time) bool { return t.After(s.From) && !t.After(s.To) }

func (s Span) overlaps(t Span) bool { return s.From.Before(t.To) && t.From.Before(s.To) }

// New starts a clock at the later of wall and last.Now, as after a crash. It follows the monotonic clock only.
func New(wall time.Time, last State, grace time.Duration, visitor bool) *Clock {
	last.Now = later(last.Now, wall.Round(0)).UTC()
	source := func() Reading { return Reading{Wall: last.Now, Slept: unknownSleep} }
	return Machine{serving: true}.Start(source, last, Role{Grace: grace, Visitor: visitor})
}

// Start starts the clock of a store whose file holds m and last.
func (m Machine) Start(source Source, last State, role Role) *Clock {
	r := source()
	c := &Clock{source: source, opened: time.Now(), role: role, synchronized: r.Synchronized}
	c.corrected = r.Uptime + r.Slept
	now := m.resume(r, last.Now)
	if c.started = now; m.serving {
		m.recovered = now
	}
	m.serving = m.serving || !role.Visitor
	v := &view{base: now, machine: m, grace: role.Grace}
	abandoned := !role.hasGrace() && now.Sub(last.ServedUntil) > abandonedAfter
	switch {
	case last.ServedUntil.IsZero() && role.Probation > 0:
		c.serviceFrom = now.Add(role.Probation)
	case !last.ServedUntil.IsZero() && role.Grace > 0 && !abandoned:
		v.downtimes = last.Downtimes
		v.wasDown(Span{last.ServedUntil, now})
		// After a boot with a wrong clock, the present downtime has no length yet. Removable still
		// needs it, because it lasts as long as the visitor stays.
		if role.Visitor && now.Equal(last.ServedUntil) {
			v.downtimes = appendBounded(v.downtimes, Span{now, now}, MaxDowntimes)
		}
	}
	c.view.Store(v)
	c.nextWake.Store(int64(wakeInterval))
	return c
}

// Join turns a clock that was just started from m and last into that of a reader alongside the running service. The reader's start
// is no downtime and no recovery. The service's start, if it has announced that, is both, even before it has committed anything.
// Join returns when a service last started, or an earlier time if the file does not tell.
func (c *Clock) Join(m Machine, last State, announced time.Time) (started time.Time) {
	c.change(func(v *view, _ Reading) bool {
		v.machine.serving, v.machine.recovered, v.downtimes = m.serving, m.recovered, last.Downtimes
		if !last.ServedUntil.IsZero() && last.ServedUntil.Before(announced) {
			if m.serving {
				v.machine.recovered = announced
			}
			v.wasDown(Span{last.ServedUntil, announced})
		}
		return true
	})
	started = m.recovered
	for _, down := range last.Downtimes {
		if !slices.ContainsFunc(c.Machine().skipped, down.overlaps) { // a service survives a suspend
			started = later(started, down.To)
		}
	}
	return started
}

// Now returns the store's time.
func (c *Clock) Now() time.Time {
	up := time.Since(c.opened)
	if int64(up) >= c.nextWake.Load() {
		c.change(func(*view, Reading) bool { return false })
	}
	v := c.view.Load()
	return v.base.Add(max(up, v.pausedUntil))
}

// change accounts for a suspend and for drift, then lets edit modify the view and report whether it
// did.
func (c *Clock) change(edit func(*view, Reading) bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.draft = *c.view.Load()
	v, r, up := &c.draft, c.source(), time.Since(c.opened)
	slept := v.machine.wake(r)
	// A suspend began at some time since the last check. The earliest protects the most leases.
	from := v.base.Add(time.Duration(c.nextWake.Load()) - wakeInterval)
	v.advance(slept)
	drift := c.correctDrift(v, r, up)
	if slept > 0 {
		v.machine.skip(Span{from, from.Add(slept + max(drift, 0))})
		if !c.role.Visitor && !v.base.Add(up).Before(c.serviceFrom) {
			v.wasDown(Span{from, v.base.Add(up)})
		}
	}
	if edit(v, r) || slept > 0 || drift != 0 {
		changed := *v
		c.view.Store(&changed)
	}
	c.nextWake.Store(int64(up + wakeInterval))
}

// Observe returns how far the wall clock is ahead of store time, and records a step in Machine.
func (c *Clock) Observe() (offset time.Duration) {
	c.change(func(v *view, r Reading) bool {
		offset = r.Wall.Sub(v.base.Add(time.Since(c.opened)))
		return v.machine.observe(offset)
	})
	return offset
}

// Confirm records in Machine if a synchronized clock shows the current offset. Without a boot ID it records nothing, because a
// later boot could write records without withdrawing that.
func (c *Clock) Confirm() {
	if m := c.Machine(); m.synchronized || m.clock == "" || !c.synchronized.ask() {
		return
	}
	c.change(func(v *view, r Reading) bool {
		v.machine.synchronized = r.Wall.Sub(v.machine.Wall(v.base.Add(time.Since(c.opened)))).Abs() <= Tolerance
		return v.machine.synchronized
	})
}

// Stop records in Machine that the service shuts down cleanly.
func (c *Clock) Stop() {
	c.change(func(v *view, _ Reading) bool {
		v.machine.serving = v.machine.serving && c.role.Visitor
		return true
	})
}

// Move moves store time by d, to the wall clock, and forgets earlier steps and downtimes.
func (c *Clock) Move(d time.Duration) {
	c.change(func(v *view, _ Reading) bool {
		v.base, v.downtimes = v.base.Add(d), nil
		v.machine = Machine{clock: v.machine.clock, zero: v.machine.zero.Add(d), slept: v.machine.slept}
		return true
	})
}

// Resumed returns the store time that an opening of the file would start with now.
func (c *Clock) Resumed() time.Time {
	now := c.Now()
	m := *c.Machine()
	return m.resume(c.source(), now)
}

// LeaseRuns reports whether a lease, given or renewed at one time until another, still
// runs. It lasts as long as it says: time that the store has skipped meanwhile is no time
// in which the owner could have given a sign of life. A lease given within such an
// interval counts from its end, because the interval may stand for several suspends.
func (c *Clock) LeaseRuns(given, until, now time.Time) bool {
	for _, s := range c.Machine().skipped {
		if given.Before(s.To) && s.From.Before(until) {
			until = until.Add(s.To.Sub(later(s.From, given)))
		}
	}
	return now.Before(until)
}

// State returns what to keep with a commit that is made now.
func (c *Clock) State(now time.Time) State {
	if now.Before(c.serviceFrom) {
		return State{Now: now}
	}
	return State{Now: now, ServedUntil: now, Downtimes: c.view.Load().inGrace(now)}
}

// Started returns the store time at which the clock was started.
func (c *Clock) Started() time.Time { return c.started }

// OnProbation reports whether the holder was not a service at its start, and becomes one by staying.
func (c *Clock) OnProbation() bool { return !c.serviceFrom.IsZero() }

// Machine returns what to keep of the machine's clocks. The pointer changes whenever the value does.
func (c *Clock) Machine() *Machine { return &c.view.Load().machine }

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

// appendBounded returns the last n elements of s and v, without modifying s.
func appendBounded[T any](s []T, v T, n int) []T {
	return append(slices.Clip(s[max(0, len(s)+1-n):]), v)
}

// Micros returns a time as stores keep it, in microseconds since 1970. The zero time is 0,
// which nothing uses otherwise.
func Micros(t time.Time) int64 {
	if t.IsZero() {
		return 0
	}
	return t.UnixMicro()
}

// FromMicros is the inverse of Micros, in UTC.
func FromMicros(us int64) time.Time {
	if us == 0 {
		return time.Time{}
	}
	return time.UnixMicro(us).UTC()
}
