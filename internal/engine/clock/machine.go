package clock

import (
	"bytes"
	"encoding/binary"
	"slices"
	"time"
)

// Machine relates store time to the clocks of the machine, so that the next opening can determine how much time has
// elapsed. It is kept in the file. The zero value assumes that store time agrees with the wall clock.
type Machine struct {
	clock   string        // Reading.Boot
	zero    time.Time     // store time minus Reading.Uptime
	slept   time.Duration // the Reading.Slept that zero includes
	skipped []Span        // when the machine was suspended in this boot, oldest first

	// offsets are the distinct values of wall clock minus store time, the current one last.
	offsets []time.Duration
	// synchronized means that a synchronized clock has shown the current offset in this boot, so that it relates store time to true time.
	synchronized bool

	serving   bool      // a service opened the file and has not closed it
	recovered time.Time // when a service last started after a crash
}

const (
	// Tolerance is the largest difference at which two clocks count as agreeing.
	Tolerance = time.Minute
	// maxDowntime is the longest downtime that is accepted on the evidence of the wall clock alone.
	maxDowntime = 100 * 24 * time.Hour
	// maxSynchronizedDowntime applies instead if the clock was synchronized before and after. It covers yearly jobs, and is
	// bounded because a time server can be wrong.
	maxSynchronizedDowntime = 400 * 24 * time.Hour
	// maxOffset keeps differences between offsets within the range of a Duration.
	maxOffset  = 100 * 365 * 24 * time.Hour
	maxOffsets = 8
	// maxSkips is the most that the stored form holds.
	maxSkips = 16
	// renewedWithin is the time awake in which the owner of a lease of up to a day renews it.
	renewedWithin = 8 * time.Hour
	// smallestSkip is far below the shortest lease, and above the time that a Reading takes.
	smallestSkip = 50 * time.Millisecond
)

// resume returns the store time at r, which is at least last, and updates m to it.
func (m *Machine) resume(r Reading, last time.Time) time.Time {
	awake := m.zero.Add(r.Uptime)
	measured := awake.Add(m.wake(r))
	sameBoot := r.Boot != "" && r.Boot == m.clock && last.Sub(measured) <= Tolerance // uptime never goes back within a boot
	// Restored machines and containers repeat boot IDs with any uptime, so uptime counts only as far as the wall clock confirms it.
	if confirmed := r.Wall.Add(-m.offset()); sameBoot && measured.Sub(confirmed) >= smallestSkip {
		measured, m.synchronized = confirmed, false
	}
	var now time.Time
	switch {
	case !sameBoot:
		now = m.estimate(r, last)
		m.clock, m.skipped, m.slept, m.synchronized = r.Boot, nil, r.Slept, false
	case r.Slept < 0 || m.slept < 0:
		now = m.estimate(r, later(last, measured))
		m.slept = r.Slept
	default:
		now = later(last, measured)
		drift := max(0, m.drift(r, now, now.Sub(last)))
		if now.Sub(awake) < smallestSkip { // else the drift belongs to the suspend
			awake = awake.Add(drift)
		}
		now = now.Add(drift)
		if r.Wall.Sub(now) < smallestSkip { // the error of reading two clocks
			now = later(now, r.Wall)
		}
		m.slept = min(m.slept, r.Slept)
	}
	if sameBoot && now.Sub(awake) >= smallestSkip {
		m.skip(Span{awake, now})
	}
	m.zero = now.Add(-r.Uptime)
	m.observe(r.Wall.Sub(now))
	return now
}

// skip records a suspend. If room is short, it forgets the oldest one, unless a lease may still
// depend on that: a sleeping Mac wakes many times, too briefly for a renewal.
func (m *Machine) skip(s Span) {
	if len(m.skipped) == maxSkips {
		awake := s.From.Sub(m.skipped[0].To)
		for _, asleep := range m.skipped[1:] {
			awake -= asleep.To.Sub(asleep.From)
		}
		if awake < renewedWithin {
			m.skipped = joinClosest(m.skipped)
		}
	}
	m.skipped = appendBounded(m.skipped, s, maxSkips)
}

// joinClosest returns a copy of spans in which the two closest neighbours are one. It has their
// total length and the later end, so the time between them still counts against an earlier lease.
func joinClosest(spans []Span) []Span {
	gapAfter := func(i int) time.Duration { return spans[i+1].From.Sub(spans[i].To) }
	first := 0
	for i := range len(spans) - 1 {
		if gapAfter(i) < gapAfter(first) {
			first = i
		}
	}
	joined := Span{spans[first].From.Add(gapAfter(first)), spans[first+1].To}
	return slices.Replace(slices.Clone(spans), first, first+2, joined)
}

// wake returns how long the machine was suspended since m last accounted for it.
func (m *Machine) wake(r Reading) time.Duration {
	slept := r.Slept - m.slept
	if m.slept < 0 || slept < smallestSkip {
		return 0
	}
	m.slept = r.Slept
	return slept
}

// estimate returns the store time when only the wall clock indicates the downtime since last. The wall clock may have
// returned to an earlier offset, so the offset that puts it closest to last applies. It may only shorten a plausible
// downtime. After an implausible jump only the previous offset qualifies: older ones would add time not counted since.
func (m *Machine) estimate(r Reading, last time.Time) time.Time {
	wall := r.Wall
	if last.IsZero() {
		return wall
	}
	offsets := append([]time.Duration{0}, m.offsets...)
	now := wall.Add(-m.offset())
	longest := maxDowntime
	if down := now.Sub(last); down > maxDowntime && down <= maxSynchronizedDowntime && m.synchronized && r.Synchronized.ask() {
		longest = maxSynchronizedDowntime
	}
	implausible := last.Sub(now).Abs() > longest
	for i, offset := range offsets {
		eligible := !implausible && offset > m.offset() || implausible && i == len(offsets)-2
		if t := wall.Add(-offset); eligible && t.Sub(last).Abs() < now.Sub(last).Abs() {
			now = t
		}
	}
	if now.Sub(last) > longest {
		return last
	}
	return later(now, last)
}

// Continues reports whether m has seen no boot, suspend or step of the wall clock since it was resumed from earlier.
func (m *Machine) Continues(earlier *Machine) bool {
	return m.clock == earlier.clock && slices.Equal(m.offsets, earlier.offsets) &&
		(m.clock == "" || m.zero.Sub(earlier.zero).Abs() < smallestSkip)
}

// SetBack reports whether the wall clock has gone back, but uptime has not, since m was resumed from earlier.
func (m *Machine) SetBack(earlier *Machine) bool {
	return m.clock != "" && m.clock == earlier.clock && m.zero.Sub(earlier.zero) <= Tolerance && m.offset() < earlier.offset()
}

// Serving reports whether a service has written to the file and not closed it.
func (m *Machine) Serving() bool { return m.serving }

// Wall converts store time to the wall clock as it was last observed.
func (m *Machine) Wall(t time.Time) time.Time { return t.Add(m.offset()) }

func (m *Machine) offset() time.Duration {
	if len(m.offsets) == 0 {
		return 0
	}
	return m.offsets[len(m.offsets)-1]
}

// observe records the offset of the wall clock and reports whether it has changed.
func (m *Machine) observe(offset time.Duration) bool {
	if offset.Abs() <= Tolerance || offset.Abs() > maxOffset {
		offset = 0
	}
	same := func(other time.Duration) bool { return (other - offset).Abs() <= Tolerance }
	if same(m.offset()) {
		return false
	}
	m.offsets = appendBounded(slices.DeleteFunc(slices.Clone(m.offsets), same), offset, maxOffsets)
	m.synchronized = false
	return true
}

// Encode returns the stored form; see docs/format.md.
func (m Machine) Encode() []byte {
	b := append(appendInts(nil, Micros(m.zero)), byte(len(m.skipped)))
	for _, s := range m.skipped {
		b = appendInts(b, Micros(s.From), Micros(s.To))
	}
	var serving byte
	if m.serving {
		serving = 1
	}
	b = append(append(b, m.clock...), 0, serving)
	b = appendInts(b, Micros(m.recovered), int64(m.slept))
	if b = appendInts(b, m.offsets...); m.synchronized {
		b = append(b, 1) // readers that do not know it ignore less than a whole offset
	}
	return b
}

func appendInts[T ~int64](b []byte, values ...T) []byte {
	for _, v := range values {
		b = binary.BigEndian.AppendUint64(b, uint64(v))
	}
	return b
}

// DecodeMachine is the inverse of Encode. It returns the zero value for malformed input.
func DecodeMachine(b []byte) Machine {
	if len(b) < 9 || b[8] > maxSkips || len(b) <= 9+16*int(b[8]) {
		return Machine{}
	}
	at := func(i int) int64 { return int64(binary.BigEndian.Uint64(b[i:])) }
	m := Machine{zero: FromMicros(at(0)), slept: unknownSleep}
	end := 9 + 16*int(b[8])
	for i := 9; i < end; i += 16 {
		m.skipped = append(m.skipped, Span{FromMicros(at(i)), FromMicros(at(i + 8))})
	}
	name, b, _ := bytes.Cut(b[end:], []byte{0})
	m.clock = string(name)
	if len(b) < 17 { // formats 1 and 2 end with the name
		return m
	}
	m.serving, m.recovered, m.slept = b[0] == 1, FromMicros(at(1)), time.Duration(at(9))
	for i := 17; i+8 <= len(b); i += 8 {
		m.offsets = append(m.offsets, time.Duration(at(i)))
	}
	m.synchronized = bytes.Equal(b[17+8*len(m.offsets):], []byte{1})
	return m
}
