package stall

import (
	"slices"
	"time"
)

const (
	warmUp      = 10 * time.Second // of arrivals before the stall
	observation = 30 * time.Second // of arrivals after the stall
	timely      = 2 * time.Second  // the longest latency of a healthy store

	// stableSeconds is how many healthy seconds must end a run for it to count as recovered.
	stableSeconds = 5
)

// load is the schedule of one run.
type load struct {
	rate     int           // calls per second
	stall    time.Duration // in whole seconds
	deadline time.Duration // of each call
}

// callsIn returns how many calls arrive in a period of whole seconds.
func (l load) callsIn(period time.Duration) int { return l.rate * int(period/time.Second) }

// total returns the number of calls in the run.
func (l load) total() int { return l.callsIn(warmUp + l.stall + observation) }

// arrival returns when call i is due, relative to the start of the run.
func (l load) arrival(i int) time.Duration {
	return time.Duration(i) * time.Second / time.Duration(l.rate)
}

// state is what a store holds for a key.
type state int

const (
	absent  state = iota
	claimed       // without a result, which blocks a retry
	completed
)

// call is the history of one key.
type call struct {
	latency time.Duration // from the scheduled arrival
	failed  bool
	runs    int // of the work, which always finishes once it has started
	stored  state
}

// healthy reports whether at least nine in ten calls succeeded in time.
func healthy(calls []call) bool {
	good := 0
	for _, c := range calls {
		if !c.failed && c.latency <= timely {
			good++
		}
	}
	return 10*good >= 9*len(calls)
}

// healthyBefore reports whether the store kept up in the last second of arrivals that the stall cannot have made late.
func (l load) healthyBefore(calls []call) bool {
	end := l.callsIn(warmUp - timely)
	return healthy(calls[end-l.rate : end])
}

// recovery returns the seconds from the end of the stall until the arrivals of every remaining second are healthy.
func (l load) recovery(calls []call) (seconds int, recovered bool) {
	elapsed := 0
	for second := range slices.Chunk(calls[l.callsIn(warmUp+l.stall):], l.rate) {
		elapsed++
		if !healthy(second) {
			seconds = elapsed
		}
	}
	return seconds, elapsed-seconds >= stableSeconds
}

// effects counts keys by what went wrong. A key can count more than once.
type effects struct {
	failed     int
	twice      int
	unrecorded int
	unstarted  int
}

func countEffects(calls []call) effects {
	var e effects
	for _, c := range calls {
		if c.failed {
			e.failed++
		}
		if c.runs > 1 {
			e.twice++
		}
		if c.runs > 0 && c.stored != completed {
			e.unrecorded++
		}
		if c.runs == 0 && c.stored != absent {
			e.unstarted++
		}
	}
	return e
}
