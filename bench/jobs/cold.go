//go:build linux

package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// These name the tasks that are also measured on a store that is not cached, as after a boot.
var (
	coldTasks    = []string{"get", "ls, first page", "stats", "check", "export", "snapshot", "compact", "purge, a tenth"}
	lockingTasks = []string{"check", "snapshot"}
)

func (b *bench) coldMaintenance(ctx context.Context, all []task) error {
	fmt.Println("the same without the page cache: read requests of the whole disk, and the bytes of the process")
	for _, t := range all {
		if !slices.Contains(coldTasks, t.name) {
			continue
		}
		idemctl, sqlite := b.commands(t)
		ours, err := b.coldReads(ctx, t.on.idem, idemctl)
		if err != nil {
			return err
		}
		theirs, err := b.coldReads(ctx, t.on.sqlite, sqlite)
		if err != nil {
			return err
		}
		fmt.Printf("  %-20s idem: %s   SQLite: %s\n", t.name, ours, theirs)
	}
	fmt.Println("time for which jobs are locked out, without the page cache; in WAL mode, SQLite's readers lock out no writer")
	for _, t := range all {
		if !slices.Contains(lockingTasks, t.name) {
			continue
		}
		idemctl, _ := b.commands(t)
		seconds, err := b.lockTimes(ctx, t.on.idem, idemctl)
		if err != nil {
			return err
		}
		fmt.Printf("  %-20s %5.2f s (%.2f–%.2f)\n", t.name, median(seconds), slices.Min(seconds), slices.Max(seconds))
	}
	return nil
}

// reads has an entry for each round.
type reads struct{ requests, megabytes []float64 }

func (r reads) String() string {
	return fmt.Sprintf("%6.0f requests, %6.1f MB", median(r.requests), median(r.megabytes))
}

func (b *bench) coldReads(ctx context.Context, original string, args []string) (r reads, err error) {
	err = b.onColdCopies(ctx, original, func(dir string, store *unix.Stat_t) error {
		before, err := readRequests(store.Dev)
		if err != nil {
			return err
		}
		ended, err := silently(ctx, dir, args)
		if err != nil {
			return err
		}
		after, err := readRequests(store.Dev)
		r.requests = append(r.requests, float64(after-before))
		r.megabytes = append(r.megabytes, float64(ended.SysUsage().(*syscall.Rusage).Inblock)*512/1e6)
		return err
	})
	return r, err
}

// lockTimes samples the kernel's list of locks, because a trial lock would delay the command.
func (b *bench) lockTimes(ctx context.Context, original string, args []string) (seconds []float64, err error) {
	err = b.onColdCopies(ctx, original, func(dir string, store *unix.Stat_t) error {
		ended := make(chan error, 1)
		go func() {
			_, err := silently(ctx, dir, args)
			ended <- err
		}()
		var held time.Duration
		var failed error
		for len(ended) == 0 {
			began := time.Now()
			time.Sleep(2 * time.Millisecond)
			locks, err := os.ReadFile("/proc/locks")
			failed = errors.Join(failed, err)
			if hasFlock(locks, store.Ino) {
				held += time.Since(began)
			}
		}
		seconds = append(seconds, held.Seconds())
		return errors.Join(<-ended, failed)
	})
	return seconds, err
}

func hasFlock(locks []byte, inode uint64) bool {
	return slices.ContainsFunc(bytes.Split(locks, []byte("\n")), func(line []byte) bool {
		return bytes.Contains(line, []byte("FLOCK")) && bytes.Contains(line, fmt.Appendf(nil, ":%d ", inode))
	})
}

// onColdCopies is onCopy for each round, with a copy that is evicted from the page cache.
func (b *bench) onColdCopies(ctx context.Context, original string, use func(dir string, store *unix.Stat_t) error) error {
	for range b.rounds {
		err := b.onCopy(ctx, original, func(dir string) error {
			f, err := os.Open(filepath.Join(dir, "store"))
			if err != nil {
				return err
			}
			var store unix.Stat_t
			err = errors.Join(unix.Fstat(int(f.Fd()), &store), unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED), f.Close())
			if err != nil {
				return err
			}
			return use(dir, &store)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// readRequests returns how many reads a block device has completed.
func readRequests(device uint64) (n int64, err error) {
	line, err := os.ReadFile(fmt.Sprintf("/sys/dev/block/%d:%d/stat", unix.Major(device), unix.Minor(device)))
	if err != nil {
		return 0, fmt.Errorf("count read requests: %w: choose a -dir on a single disk", err)
	}
	_, err = fmt.Sscan(string(line), &n)
	return n, err
}
