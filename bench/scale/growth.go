package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/idembolt/idem"
)

// growth compares the throughput of a large store with that of a small one. The rounds are short
// and alternate, and each has its own ratio, so that other load on the machine affects both stores
// alike. The small store begins each round with its original records.
func (s *scale) growth(ctx context.Context) error {
	const rounds = 21
	large, err := s.fill(ctx, yearOf(s.large))
	if err != nil {
		return err
	}
	small, err := s.fill(ctx, yearOf(s.small))
	if err != nil {
		return err
	}
	original, err := os.ReadFile(small)
	if err != nil {
		return err
	}
	paths := [2]string{large, small}
	var calls [2]int
	ratios := make([]float64, rounds)
	for round := range rounds {
		if err := restore(small, original); err != nil {
			return err
		}
		var rates [2]float64
		for turn := range paths {
			i := (round + turn) % len(paths)
			w := workAlone(ctx, paths[i])
			if w.err != nil {
				return w.err
			}
			rates[i] = w.rate()
			calls[i] += len(w.took)
		}
		ratios[round] = rates[0] / rates[1]
	}
	for i, records := range []int{s.large, s.small} {
		fmt.Printf("  %9d records: %d new keys per round\n", records, calls[i]/rounds)
	}
	slices.Sort(ratios)
	fmt.Printf("  the large store has %.2f of the throughput (quartiles %.2f–%.2f)\n", ratios[rounds/2], ratios[rounds/4], ratios[3*rounds/4])
	return nil
}

// restore syncs the file, so that no turn pays for its writes.
func restore(path string, content []byte) error {
	file, err := os.Create(path)
	if err != nil {
		return err
	}
	_, err = file.Write(content)
	return errors.Join(err, file.Sync(), file.Close())
}

// workAlone opens a store for one turn, so that it cannot merge during the other's.
func workAlone(ctx context.Context, path string) worked {
	g, err := idem.Open(path)
	if err != nil {
		return worked{err: err}
	}
	warmUp := work(ctx, g, 32, time.Second/4, time.Hour) // creates the journal
	w := work(ctx, g, 32, time.Second, time.Hour)
	w.err = errors.Join(warmUp.err, w.err, g.Close())
	return w
}
