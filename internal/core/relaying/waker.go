package relaying

import "time"

// Waker decides when a delivery ends the back-off of the aggregates that wait. A delivery suggests
// that an outage is over, but it may have gone to another receiver. Wake-ups therefore back off too,
// so that a busy receiver does not cause a flood of attempts for one that is down.
//
// It is not safe for concurrent use.
type Waker struct {
	backoff func(failures int) time.Duration
	longest time.Duration
	types   map[string]*sleeper
}

// sleeper is an aggregate type that has had failures. Its own deliveries have a separate alarm, so
// that those of other types cannot use up the wake-up that follows its receiver's return.
type sleeper struct {
	failed      time.Time
	own, others alarm
}

type alarm struct {
	set   bool
	rings int
	next  time.Time // the earliest time of the next ring
}

// NewWaker returns a Waker for a relay with this back-off, which never exceeds longest.
func NewWaker(backoff func(failures int) time.Duration, longest time.Duration) *Waker {
	return &Waker{backoff: backoff, longest: longest, types: make(map[string]*sleeper)}
}

// Waits notes that an aggregate of the type is in back-off.
func (w *Waker) Waits(aggregateType string) {
	s := w.types[aggregateType]
	if s == nil {
		s = new(sleeper)
		w.types[aggregateType] = s
	}
	s.failed, s.own.set, s.others.set = time.Now(), true, true
}

// Delivered notes a delivery, and returns the aggregate types to wake.
func (w *Waker) Delivered(aggregateType string) (woken []string) {
	for name, s := range w.types {
		now, a := time.Now(), &s.others
		if name == aggregateType {
			a = &s.own
		}
		switch {
		case now.Sub(s.failed) > w.longest: // every back-off has ended
			delete(w.types, name)
		case a.set && !now.Before(a.next):
			a.set, a.next = false, now.Add(w.backoff(a.rings))
			a.rings++
			woken = append(woken, name)
		}
	}
	return woken
}
