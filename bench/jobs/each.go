//go:build linux

package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/bench/internal/aged"
)

const scope = "bench"

// item returns names that sort in random order.
func item(n int) string { return fmt.Sprintf("%016x.csv", uint64(n)*0x9E3779B97F4A7C15) }

// lines formats the first n items; format gets the item and its position, from 1.
func lines(n int, format string) (text []byte) {
	for i := range n {
		text = fmt.Appendf(text, format+"\n", item(i), i+1)
	}
	return text
}

func list(n int) []byte { return lines(n, "%[1]s") }

// runner returns the command line that runs job once per item and records its progress in state.
func (b *bench) runner(name, state, job string) []string {
	return append(map[string][]string{
		"each":     {b.idemctl, "each", "--db", state, "--scope", scope, "-j", "8", "--"},
		"rush":     {"rush", "-j", "8", "-c", "-C", state},
		"parallel": {"parallel", "-j", "8", "--resume", "--joblog", state},
		"xargs":    {"xargs", "-P", "8", "-I", "{}"},
	}[name], job, "{}")
}

// feed discards the output unless the command fails. It goes to a file, because rush logs every item that it skips.
func (b *bench) feed(ctx context.Context, items []byte, args ...string) error {
	log, err := os.Create(b.path("output"))
	if err != nil {
		return err
	}
	cmd := command(ctx, b.dir, args...)
	cmd.Stdin, cmd.Stderr = bytes.NewReader(items), log
	if err := errors.Join(cmd.Run(), log.Close()); err != nil {
		text, _ := os.ReadFile(log.Name())
		return fmt.Errorf("%s: %w\n%.2000s", cmd, err, text)
	}
	return nil
}

// eachNew runs two jobs. Plain true is built into the shell that rush and parallel start, so every tool executes one program per
// item. For /bin/true, as for any other program, those two execute the shell and then the job.
func (b *bench) eachNew(ctx context.Context, size int) error {
	for i, job := range []string{"true", "/bin/true"} {
		if err := b.newItems(ctx, size, i, job); err != nil {
			return err
		}
	}
	return nil
}

func (b *bench) newItems(ctx context.Context, size, series int, job string) error {
	var contenders []contender
	for _, name := range []string{"each", "rush", "parallel", "xargs"} {
		n := size
		if name == "parallel" || name == "xargs" {
			n = min(size, 1000)
		}
		if items := list(n); name == "each" || installed(name) {
			contenders = append(contenders, contender{name, n, func(round int) error {
				return b.feed(ctx, items, b.runner(name, b.path(name+"-new", series, round), job)...)
			}})
		}
	}
	return compare(fmt.Sprintf("%d new items, %s (parallel and xargs: at most 1000)", size, job), b.rounds, contenders...)
}

func (b *bench) eachDone(ctx context.Context, size int) error {
	each, err := b.skipper(ctx, size)
	if err != nil {
		return err
	}
	items := list(size)
	// The records have at least 30 days left, so no renewal is due.
	keeping := contender{"each --keep-listed", size, func(int) error { return b.skip(ctx, items, b.keeper(b.path("done", size), "7d")...) }}
	contenders := []contender{each, keeping}
	const header = "Seq\tHost\tStarttime\tJobRuntime\tSend\tReceive\tExitval\tSignal\tCommand\n"
	for _, peer := range []struct {
		name string
		log  []byte
	}{
		{"rush", lines(size, "./job %[1]s__CMD__")},
		{"parallel", append([]byte(header), lines(size, "%[2]d\t:\t1.0\t0.001\t0\t0\t0\t0\t./job %[1]s")...)},
	} {
		state := b.path(peer.name + "-done")
		if err := os.WriteFile(state, peer.log, 0o600); err != nil {
			return err
		}
		if installed(peer.name) {
			contenders = append(contenders, contender{peer.name, size, func(int) error {
				return b.skip(ctx, items, b.runner(peer.name, state, "./job")...)
			}})
		}
	}
	return compare(fmt.Sprintf("%d completed items", size), b.rounds, contenders...)
}

func (b *bench) eachLarge(ctx context.Context, size int) error {
	var contenders []contender
	for _, n := range []int{size, (size + 9) / 10} {
		c, err := b.skipper(ctx, n)
		if err != nil {
			return err
		}
		c.name = strconv.Itoa(n)
		contenders = append(contenders, c)
	}
	if err := compare("each, by number of completed items", b.rounds, contenders...); err != nil || !installed("time") {
		return err
	}
	return b.peak(ctx, size, b.runner("each", b.path("done", size), "./job"))
}

// keeper is the runner each with --keep-listed.
func (b *bench) keeper(state, retention string) []string {
	return slices.Insert(b.runner("each", state, "./job"), 2, "--keep-listed", "--retention", retention)
}

// peak prints the time and the memory that a runner takes for completed items.
func (b *bench) peak(ctx context.Context, size int, runner []string) error {
	// The kernel would include this process's memory in the peak of a direct child.
	timed := append([]string{"time", "-f", "%e s, %M KiB", "-o", b.path("peak")}, runner...)
	if err := b.skip(ctx, list(size), timed...); err != nil {
		return err
	}
	peak, err := os.ReadFile(b.path("peak"))
	fmt.Printf("  time and peak memory, including mapped pages: %s", peak)
	return err
}

func (b *bench) skipper(ctx context.Context, size int) (contender, error) {
	items := list(size)
	path, err := b.completed(ctx, size)
	return contender{"each", size, func(int) error { return b.skip(ctx, items, b.runner("each", path, "./job")...) }}, err
}

// skip is feed for completed items: it fails if the job runs.
func (b *bench) skip(ctx context.Context, items []byte, args ...string) error {
	err := b.feed(ctx, items, args...)
	if os.Remove(b.path("ran")) == nil {
		return errors.New("a completed item ran again")
	}
	return err
}

// completed returns an aged store of completed items. To save time, only the first one runs; the others get copies of its record.
func (b *bench) completed(ctx context.Context, size int) (path string, err error) {
	path = b.path("done", size)
	if _, err := os.Stat(path); err == nil {
		return path, nil
	}
	if err := os.WriteFile(b.path("job"), []byte("#!/bin/sh\n: >ran\n"), 0o700); err != nil {
		return "", err
	}
	if err := errors.Join(b.feed(ctx, list(1), b.runner("each", path, "./job")...), os.Remove(b.path("ran"))); err != nil {
		return "", err
	}
	store, err := idem.OpenBoltStore(ctx, path, idem.BoltConfig{})
	if err != nil {
		return "", err
	}
	first, err := store.Get(ctx, idem.Key{Scope: scope, ID: item(0)})
	if err := errors.Join(err, store.Close()); err != nil {
		return "", err
	}
	others := aged.New(scope, size-1)
	others.Template = first
	others.ID = func(n int) string { return item(n + 1) }
	if err := others.Write(ctx, path); err != nil {
		return "", err
	}
	return path, aged.Merge(ctx, path)
}
