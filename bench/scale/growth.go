package main

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/idembolt/idem"
)

// growth compares the throughput of a large store with that of a small one. The rounds are short and alternate, and each has its own
// ratio, so that other load on the machine affects both stores alike.
func (s *scale) growth(ctx context.Context) error {
	const rounds, length = 41, 500 * time.Millisecond
	sizes := [2]int{s.large, s.small}
	var guards [2]*idem.Guard
	for i, records := range sizes {
		path, err := s.fill(ctx, yearOf(records))
		if err != nil {
			return err
		}
		g, err := idem.Open(path)
		if err != nil {
			return err
		}
		defer func() { _ = g.Close() }() // the file is removed
		guards[i] = g
	}
	var calls [2]int
	ratios := make([]float64, rounds)
	for round := range rounds {
		var rates [2]float64
		for turn := range guards {
			i := (round + turn) % len(guards)
			w := work(ctx, guards[i], 32, length, time.Hour)
			if w.err != nil {
				return w.err
			}
			rates[i] = w.rate()
			calls[i] += len(w.took)
		}
		ratios[round] = rates[0] / rates[1]
	}
	for i, records := range sizes {
		fmt.Printf("  %9d records: %d new keys in %v\n", records, calls[i], rounds*length)
	}
	slices.Sort(ratios)
	fmt.Printf("  the large store has %.2f of the throughput (quartiles %.2f–%.2f)\n", ratios[rounds/2], ratios[rounds/4], ratios[3*rounds/4])
	return nil
}
