package format

import (
	"math"
	"sync"
	"time"

	"github.com/idembolt/idem/internal/engine/clock"
	"github.com/idembolt/idem/internal/engine/pagewalk"
	"github.com/idembolt/idem/internal/engine/run"
)

// SharedCensus is a census that several goroutines use. The zero value is empty.
type SharedCensus struct {
	mu   sync.Mutex
	all  timeline
	sum  Tally
	next int64 // until when nothing runs out, or earlier
}

// Shared returns a SharedCensus with the same buckets.
func (c Census) Shared() *SharedCensus {
	s := new(SharedCensus)
	s.AddAll(c)
	return s
}

// loadCensus is ReadCensus for an opening. It builds no map unless the census is corrupt.
func loadCensus(root pagewalk.Bucket, runs run.Set, now time.Time) (s *SharedCensus, problem error) {
	var entries CensusEntries
	if storedCensus.walk(root, entries.Add) == nil {
		s = new(SharedCensus)
		for until, t := range entries.Sum() {
			s.all.load(until, t)
			s.count(until, t)
		}
		return s, nil
	}
	counted, problem := ReadCensus(root, runs, now)
	return counted.Shared(), problem
}

// AddAll adds another census.
func (s *SharedCensus) AddAll(other Census) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for until, t := range other {
		s.all.add(until, t)
		s.count(until, t)
	}
}

// count accounts for a tally that was added to the timeline.
func (s *SharedCensus) count(until int64, t Tally) {
	s.sum, s.next = s.sum.Plus(t), min(s.next, until)
}

// Copy returns the census as it is now.
func (s *SharedCensus) Copy() Census {
	s.mu.Lock()
	defer s.mu.Unlock()
	c := make(Census)
	for _, chunk := range s.all {
		for _, e := range chunk {
			c[e.until] = e.Tally
		}
	}
	return c
}

// Alive returns what has not expired. It forgets the rest.
func (s *SharedCensus) Alive(by *clock.Clock) Tally {
	now := by.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	if clock.Micros(now) < s.next {
		return s.sum
	}
	s.next = math.MaxInt64
	s.all.deleteFunc(clock.Micros(now), func(e timedTally) bool {
		switch {
		case by.Expired(clock.FromMicros(e.until), now):
			s.sum = s.sum.Plus(Tally{-e.Items, -e.Bytes})
			return true
		case e.until <= clock.Micros(now): // it stays for the grace
			s.next = min(s.next, clock.Micros(by.GraceUntil()))
		default:
			s.next = min(s.next, e.until)
		}
		return false
	})
	return s.sum
}
