//go:build unix

// Package overhead measures in benchmarks what one way of doing something costs more than another one.
package overhead

import (
	"slices"
	"syscall"
	"testing"
	"time"
)

// Report takes turns with the two ways, so that whatever else the machine does meets both. It reports the median time of the
// bare way, what the median of the other one has more, and how much longer the processors work for it on average, in the
// kernel and for the garbage collector, too; waiting for a disk is no work.
func Report(b *testing.B, bare, with func()) {
	b.Helper()
	var without, guarded series
	for b.Loop() {
		without.add(b, bare)
		guarded.add(b, with)
	}
	b.ReportMetric(0, "ns/op") // it would be the sum of both
	b.ReportMetric(without.median(), "bare-µs")
	b.ReportMetric(guarded.median()-without.median(), "more-µs")
	b.ReportMetric(guarded.work()-without.work(), "more-cpu-µs")
}

// series is what the calls of one way took.
type series struct {
	times []time.Duration
	cpu   time.Duration
}

func (s *series) add(b *testing.B, call func()) {
	before, began := ProcessorTime(b), time.Now()
	call()
	s.times = append(s.times, time.Since(began))
	s.cpu += ProcessorTime(b) - before
}

// median is in microseconds.
func (s *series) median() float64 {
	slices.Sort(s.times)
	return float64(s.times[len(s.times)/2].Nanoseconds()) / 1e3
}

// work is the mean processor time in microseconds.
func (s *series) work() float64 {
	return float64(s.cpu.Nanoseconds()) / 1e3 / float64(len(s.times))
}

// ProcessorTime is what this process has used so far.
func ProcessorTime(b testing.TB) time.Duration {
	var used syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &used); err != nil {
		b.Fatal(err)
	}
	return time.Duration(used.Utime.Nano() + used.Stime.Nano())
}
