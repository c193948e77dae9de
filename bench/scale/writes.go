package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/idembolt/idem"
)

// writes lets a service grow from an empty store, and prints what it has written per key at each power of ten, and at the large size.
func (s *scale) writes(ctx context.Context) (err error) {
	before, err := writtenBytes()
	if err != nil {
		return err
	}
	g, err := idem.Open(filepath.Join(s.dir, "writes.db"))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, g.Close()) }()
	for keys, size := 0, s.small; keys < s.large; size *= 10 {
		for keys < min(size, s.large) {
			w := work(ctx, g, 32, 100*time.Millisecond, 24*time.Hour)
			if w.err != nil {
				return w.err
			}
			keys += len(w.took)
		}
		now, err := writtenBytes()
		if err != nil {
			return err
		}
		fmt.Printf("  %9d records: %d bytes written per key\n", keys, (now-before)/int64(keys))
	}
	return nil
}

// writtenBytes returns how much this process has passed to write calls.
func writtenBytes() (written int64, err error) {
	counts, err := os.ReadFile("/proc/self/io")
	if err != nil {
		return 0, fmt.Errorf("this part requires Linux: %w", err)
	}
	_, err = fmt.Sscanf(string(counts), "rchar: %d\nwchar: %d", new(int64), &written)
	return written, err
}
