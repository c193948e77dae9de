//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/batch"
	"github.com/idembolt/idem/bench/internal/aged"
)

// listerEnv makes this program a tool that runs a batch. Its value is the number of rows and the store.
const listerEnv = "IDEM_BENCH_LISTER"

type row struct{ Name, Owner string }

// runRows runs a batch of size rows, and closes the guard.
func runRows(ctx context.Context, guard *idem.Guard, size, workers int, work func() error) error {
	rows := func(yield func(row) bool) {
		for n := range size {
			if !yield(row{item(n), "owner"}) {
				return
			}
		}
	}
	_, err := batch.Run(ctx, guard, scope, rows, func(r row) string { return r.Name },
		func(context.Context, row) (struct{}, error) { return struct{}{}, work() }, batch.Workers(workers))
	return errors.Join(err, guard.Close())
}

// listRows is the tool of listerEnv. Like the job of each, its work leaves the file "ran".
func listRows(task string) error {
	var (
		size int
		path string
	)
	if _, err := fmt.Sscanf(task, "%d %q", &size, &path); err != nil {
		return err
	}
	guard, err := idem.OpenShared(path)
	if err != nil {
		return err
	}
	return runRows(context.Background(), guard, size, 8, func() error { return os.WriteFile("ran", nil, 0o600) })
}

// batchDone compares a Go batch with each on rows of two columns, all of which are completed.
func (b *bench) batchDone(ctx context.Context, size int) error {
	tool, err := b.completedBatch(ctx, size)
	if err != nil {
		return err
	}
	each, err := b.completedTable(ctx, size)
	if err != nil {
		return err
	}
	err = compare(fmt.Sprintf("%d completed rows", size), b.rounds,
		contender{"batch", size, func(int) error { return b.skip(ctx, nil, tool...) }},
		contender{"each", size, func(int) error { return b.skip(ctx, nil, each...) }})
	if err != nil || !installed("time") {
		return err
	}
	return errors.Join(b.peak(ctx, 0, tool), b.peak(ctx, 0, each))
}

// completedBatch returns the command line of a tool whose rows are completed.
func (b *bench) completedBatch(ctx context.Context, size int) ([]string, error) {
	const workers = 512 // they share syncs
	path := b.path("batch", size)
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	guard, err := idem.Open(path)
	if err != nil {
		return nil, err
	}
	if err := runRows(ctx, guard, size, workers, func() error { return nil }); err != nil {
		return nil, err
	}
	return []string{"env", fmt.Sprintf("%s=%d %q", listerEnv, size, path), self}, aged.Merge(ctx, path)
}

// completedTable returns the command line of an each whose rows are completed. To save time, only the
// first row runs. The others get copies of its record, with the fingerprints that marking gives them.
func (b *bench) completedTable(ctx context.Context, size int) ([]string, error) {
	path, marked, table := b.path("rows", size), b.path("marked", size), b.path("table", size)
	rows := func(n int) []byte { return append([]byte("name,owner\n"), lines(n, "%[1]s,owner")...) }
	each := func(db string, flags ...string) []string {
		return slices.Concat([]string{b.idemctl, "each", "--db", db, "--scope", scope, "-j", "8", "--format", "csv", "--key", "{name}"},
			flags, []string{"--", "./job", "{name}", "{owner}"})
	}
	err := errors.Join(
		os.WriteFile(table, rows(size), 0o600),
		os.WriteFile(b.path("job"), []byte("#!/bin/sh\n: >ran\n"), 0o700),
		b.feed(ctx, rows(1), each(path)...),
		os.Remove(b.path("ran")),
		b.feed(ctx, nil, "cp", path, marked), // for its secret
		b.feed(ctx, rows(size), each(marked, "--mark-done")...))
	if err != nil {
		return nil, err
	}
	marks, err := idem.OpenBoltStore(ctx, marked, idem.BoltConfig{})
	if err != nil {
		return nil, err
	}
	others := aged.New(scope, size-1)
	others.ID = func(n int) string { return item(n + 1) }
	others.Fingerprint = func(key idem.Key) idem.Fingerprint {
		rec, _ := marks.Get(ctx, key) // without it, the measured call writes one
		return rec.Fingerprint
	}
	others.Template, err = marks.Get(ctx, idem.Key{Scope: scope, ID: item(0)})
	if others.FirstExpiry = others.Template.ExpiresAt; err == nil { // as in the batch, no renewal is due
		err = others.Write(ctx, path)
	}
	return each(path, "--file", table), errors.Join(err, marks.Close(), aged.Merge(ctx, path))
}
