//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"time"
)

// contender does a number of operations per round, in child processes.
type contender struct {
	name string
	ops  int
	run  func(round int) error
}

// compare runs the contenders in rotating order and prints medians. The ratios are computed within each round. The ratio of all
// rounds together also reflects work that only some of them do.
func compare(title string, rounds int, contenders ...contender) error {
	fmt.Println(title)
	wall, cpu := make([][]float64, len(contenders)), make([][]float64, len(contenders)) // seconds per operation
	for round := range rounds {
		for turn := range contenders {
			i := (round + turn) % len(contenders)
			c := contenders[i]
			began, used := time.Now(), cpuTime(syscall.RUSAGE_CHILDREN)
			if err := c.run(round); err != nil {
				return fmt.Errorf("%s: %w", c.name, err)
			}
			wall[i] = append(wall[i], time.Since(began).Seconds()/float64(c.ops))
			cpu[i] = append(cpu[i], (cpuTime(syscall.RUSAGE_CHILDREN)-used).Seconds()/float64(c.ops))
		}
	}
	for i, c := range contenders {
		fmt.Printf("  %-10s %8.3f s %9.0f ops/s %8.1f µs CPU/op", c.name, median(wall[i])*float64(c.ops), 1/median(wall[i]), median(cpu[i])*1e6)
		if i > 0 {
			ratios := make([]float64, rounds)
			for round := range ratios {
				ratios[round] = wall[i][round] / wall[0][round]
			}
			fmt.Printf("   throughput of %s ÷ %s: %.2f (%.2f–%.2f)", contenders[0].name, c.name, median(ratios), slices.Min(ratios), slices.Max(ratios))
			fmt.Printf(", %.2f in all rounds together", sum(wall[i])/sum(wall[0]))
		}
		fmt.Println()
	}
	return nil
}

func median(values []float64) float64 {
	sorted := slices.Sorted(slices.Values(values))
	return (sorted[(len(sorted)-1)/2] + sorted[len(sorted)/2]) / 2
}

func sum(values []float64) (total float64) {
	for _, v := range values {
		total += v
	}
	return total
}

// cpuTime returns the CPU time of syscall.RUSAGE_SELF or syscall.RUSAGE_CHILDREN.
func cpuTime(who int) time.Duration {
	var usage syscall.Rusage
	_ = syscall.Getrusage(who, &usage) // fails only for invalid arguments
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

// command ignores IDEM_ variables, which could select a real store, and gives rush and parallel the fastest shell.
func command(ctx context.Context, dir string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	cmd.Dir = dir
	cmd.Env = slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "IDEM_") })
	cmd.Env = append(cmd.Env, "SHELL=/bin/sh", "PARALLEL_SHELL=/bin/sh")
	return cmd
}

func finish(cmd *exec.Cmd) (string, error) {
	out, err := cmd.CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("%s: %w\n%.2000s", cmd, err, out)
	}
	return strings.TrimSpace(string(out)), nil
}

func output(ctx context.Context, dir string, args ...string) (string, error) {
	return finish(command(ctx, dir, args...))
}

// build compiles a program with the flags in .goreleaser.yaml, and installs a copy as binary. It
// omits the version stamp, which a baseline's tree cannot provide.
func build(ctx context.Context, tree, source, binary string) error {
	return buildWith(ctx, "CGO_ENABLED=0", tree, source, binary)
}

// buildWith is build with another setting of cgo.
func buildWith(ctx context.Context, cgo, tree, source, binary string) error {
	linked := binary + ".linked"
	_, err := output(ctx, tree, "env", cgo, "go", "build", "-trimpath", "-buildvcs=false", "-ldflags=-s -w", "-o", linked, source)
	if err != nil {
		return err
	}
	// A file as the linker leaves it in the page cache costs more to start than an installed one.
	program, err := os.ReadFile(linked)
	if err != nil {
		return err
	}
	return errors.Join(os.WriteFile(binary, program, 0o700), os.Remove(linked))
}

func installed(program string) bool {
	_, err := exec.LookPath(program)
	if err != nil {
		fmt.Printf("skipping %s: it is not in PATH\n", program)
	}
	return err == nil
}
