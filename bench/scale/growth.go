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
	var turns [2][]turn // of each store
	for round := range rounds {
		if err := restore(small, original); err != nil {
			return err
		}
		for next := range paths {
			i := (round + next) % len(paths)
			t, err := workAlone(ctx, paths[i])
			if err != nil {
				return err
			}
			turns[i] = append(turns[i], t)
		}
	}
	for phase, name := range phases {
		ratios := make([]float64, rounds)
		for round := range ratios {
			ratios[round] = turns[0][round][phase] / turns[1][round][phase]
		}
		slices.Sort(ratios)
		fmt.Printf("  %s, the large store has %.2f of the throughput (quartiles %.2f–%.2f)\n",
			name, ratios[rounds/2], ratios[rounds/4], ratios[3*rounds/4])
	}
	return nil
}

// phases are the measured seconds of a turn. A service builds its routing filter during the first.
var phases = [...]string{"just after opening", "three seconds later"}

// turn is the throughput in each phase.
type turn [len(phases)]float64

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
func workAlone(ctx context.Context, path string) (t turn, err error) {
	g, err := idem.Open(path)
	if err != nil {
		return t, err
	}
	warmUp := work(ctx, g, 32, time.Second/4, time.Hour) // creates the journal
	early := work(ctx, g, 32, time.Second, time.Hour)
	time.Sleep(2 * time.Second)
	late := work(ctx, g, 32, time.Second, time.Hour)
	return turn{early.rate(), late.rate()}, errors.Join(warmUp.err, early.err, late.err, g.Close())
}
