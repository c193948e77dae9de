//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
)

const (
	// writeFile is a script that writes one small file.
	writeFile = `echo "$1" >"$0/$1"`
	// The busy writer overwrites a file of busyBlocks blocks for as long as it runs.
	busyBlocks, busyBlockBytes = 256, 1 << 20
)

// eachSync measures the price of the flush that precedes a recorded success.
func (b *bench) eachSync(ctx context.Context, size int) error {
	job := b.flushJobs(ctx, "flush", size)
	err := compare(fmt.Sprintf("%d commands that write nothing", size), 3*b.rounds,
		job("default", ":"), job("--no-sync", ":", "--no-sync"))
	if err != nil {
		return err
	}
	return compare(fmt.Sprintf("%d small files", size), b.rounds,
		job("default", writeFile), job("--no-sync", writeFile, "--no-sync"), job("--sync", writeFile, "--sync", b.dir),
		job("sync -f", writeFile+` && exec sync -f "$0"`, "--no-sync"))
}

// eachBusy measures that price while another program keeps the disk busy, which makes every flush slow.
func (b *bench) eachBusy(ctx context.Context, size int) error {
	job := b.flushJobs(ctx, "busy", size)
	return b.besideWriter(ctx, func() error {
		return compare(fmt.Sprintf("%d small files beside a busy writer", size), b.rounds,
			job("default", writeFile), job("--no-sync", writeFile, "--no-sync"))
	})
}

// flushJobs returns a function that makes contenders, each of which runs a script for new items.
func (b *bench) flushJobs(ctx context.Context, row string, size int) func(name, script string, flags ...string) contender {
	series := 0
	return func(name, script string, flags ...string) contender {
		series++
		id := series
		return contender{name, size, func(round int) error {
			dir := b.path(row, size, id, round)
			if err := os.Mkdir(dir, 0o700); err != nil {
				return err
			}
			each := []string{b.idemctl, "each", "--db", dir + ".db", "--scope", scope, "-j", "8"}
			return b.feed(ctx, list(size), slices.Concat(each, flags, []string{"--", "sh", "-c", script, dir, "{}"})...)
		}}
	}
}

// besideWriter calls measure while this process keeps writing to the same file system.
func (b *bench) besideWriter(ctx context.Context, measure func() error) error {
	file, err := os.Create(b.path("busy"))
	if err != nil {
		return err
	}
	ctx, stop := context.WithCancel(ctx)
	ended := make(chan error)
	go func() {
		var err error
		block := make([]byte, busyBlockBytes)
		for n := int64(0); err == nil && ctx.Err() == nil; n++ {
			_, err = file.WriteAt(block, n%busyBlocks*busyBlockBytes)
		}
		ended <- err
	}()
	err = measure()
	stop()
	return errors.Join(err, <-ended, file.Close(), os.Remove(file.Name()))
}
