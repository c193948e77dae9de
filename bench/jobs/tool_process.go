//go:build linux

package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"time"
)

// The names of the programs that buildTools installs.
const (
	idemTool     = "tool-idem"
	sqliteTool   = "tool-sqlite"
	baselineTool = "tool-baseline"
)

const syncCalls = "fsync,fdatasync,syncfs"

// footprint is what one process costs. The times are in seconds.
type footprint struct{ wall, cpu, peakKiB float64 }

func (b *bench) buildTools(ctx context.Context) error {
	if _, err := os.Stat(b.path(idemTool)); err == nil {
		return nil
	}
	sources := filepath.Join(b.root, "bench/jobs/testdata")
	if err := buildWith(ctx, "CGO_ENABLED=1", sources, "./sqlite", b.path(sqliteTool)); err != nil {
		return err
	}
	if err := build(ctx, sources, "./idem", b.path(idemTool)); err != nil || !b.baselineSet {
		return err
	}
	tree, err := b.baselineTree(ctx)
	if err != nil {
		return err
	}
	return build(ctx, tree, filepath.Join(sources, "idem/main.go"), b.path(baselineTool))
}

func (b *bench) toolCost(ctx context.Context, c toolCase, t tool) (footprint, error) {
	// The kernel would include this process's memory in the peak of a direct child.
	wrapper := []string{"time", "-f", "%M", "-o", b.path("peak")}
	if c.slow {
		wrapper = append(straceSyncs(os.DevNull, "-e", "inject="+syncCalls+":delay_enter=10ms"), wrapper...)
	}
	spent, err := b.onSeed(ctx, c, t, wrapper)
	if err != nil {
		return spent, err
	}
	peak, err := os.ReadFile(b.path("peak"))
	if err == nil {
		_, err = fmt.Sscan(string(peak), &spent.peakKiB)
	}
	return spent, err
}

func (b *bench) toolSyncs(ctx context.Context, c toolCase, t tool) (int, error) {
	if _, err := b.onSeed(ctx, c, t, straceSyncs(b.path("syncs"))); err != nil {
		return 0, err
	}
	trace, err := os.ReadFile(b.path("syncs"))
	return len(regexp.MustCompile(`(?m)^\d+ +\w*sync\w*\(`).FindAll(trace, -1)), err
}

func straceSyncs(log string, flags ...string) []string {
	return append([]string{"strace", "-f", "--seccomp-bpf", "-o", log, "-e", "trace=" + syncCalls}, flags...)
}

// onSeed runs a tool on a copy of the store with which the case begins.
func (b *bench) onSeed(ctx context.Context, c toolCase, t tool, wrapper []string) (spent footprint, err error) {
	seed, err := b.seed(ctx, c, t.program)
	if err != nil {
		return spent, err
	}
	err = b.onCopy(ctx, seed, func(dir string) (err error) {
		if !c.busy { // no contender pays for the files of the previous one
			if _, err := output(ctx, dir, "sync", "-f", "."); err != nil {
				return err
			}
		}
		spent, err = b.runTool(ctx, dir, c, t, wrapper)
		return err
	})
	return spent, err
}

// runTool runs a tool on the file "store" in dir, and checks its counts.
func (b *bench) runTool(ctx context.Context, dir string, c toolCase, t tool, wrapper []string) (footprint, error) {
	skipped := c.done
	if c.aged {
		skipped = 0
	}
	sizes := []string{strconv.Itoa(skipped + c.fresh), strconv.Itoa(c.workers)}
	cmd := command(ctx, dir, slices.Concat(wrapper, []string{b.path(t.program)}, t.args, sizes)...)
	began := time.Now()
	counts, err := finish(cmd)
	wall := time.Since(began)
	if err != nil {
		return footprint{}, err
	}
	if want := fmt.Sprint(c.fresh, skipped); counts != want {
		return footprint{}, fmt.Errorf("%s: the completed and skipped items are %q instead of %q", t.name, counts, want)
	}
	return footprint{wall: wall.Seconds(), cpu: (cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()).Seconds()}, nil
}
