package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/bench/internal/aged"
)

// cpu prints the CPU time of a new key, including all merging, at the large size and a tenth of it.
func (s *scale) cpu(ctx context.Context) error {
	var perKey [2]float64
	for i, size := range []int{s.large / 10, s.large} {
		path, keys := filepath.Join(s.dir, "cpu.db"), 0
		filling, err := cpuTimeOf(func() (err error) {
			keys, err = fillAtFullSpeed(ctx, path, size)
			return err
		})
		if err != nil {
			return err
		}
		merging, err := cpuTimeOf(func() error { return aged.Merge(ctx, path) })
		if err := errors.Join(err, os.Remove(path)); err != nil {
			return err
		}
		perKey[i] = float64((filling + merging).Microseconds()) / float64(keys)
		fmt.Printf("  %9d records: %.1f µs of CPU time per key, of which %.1f for the merging that remained after the load\n",
			keys, perKey[i], float64(merging.Microseconds())/float64(keys))
	}
	fmt.Printf("  a key of the large store takes %.2f times the CPU time\n", perKey[1]/perKey[0])
	return nil
}

// fillAtFullSpeed has a service add at least so many keys, and returns their number.
func fillAtFullSpeed(ctx context.Context, path string, least int) (keys int, err error) {
	g, err := idem.Open(path)
	if err != nil {
		return 0, err
	}
	for keys < least && err == nil {
		w := work(ctx, g, 128, 250*time.Millisecond, 24*time.Hour)
		keys, err = keys+len(w.took), w.err
	}
	return keys, errors.Join(err, g.Close())
}

// cpuTimeOf returns the CPU time that the process takes during fn.
func cpuTimeOf(fn func() error) (time.Duration, error) {
	before, err := cpuTime()
	if err != nil {
		return 0, err
	}
	if err := fn(); err != nil {
		return 0, err
	}
	after, err := cpuTime()
	return after - before, err
}

// cpuTime returns the user and system time of this process.
func cpuTime() (time.Duration, error) {
	const tick = 10 * time.Millisecond
	stat, err := os.ReadFile("/proc/self/stat")
	if err != nil {
		return 0, fmt.Errorf("this part requires Linux: %w", err)
	}
	afterName := strings.Fields(string(stat)[strings.LastIndexByte(string(stat), ')')+1:])
	var user, system int64
	_, err = fmt.Sscan(afterName[11]+" "+afterName[12], &user, &system)
	return time.Duration(user+system) * tick, err
}
