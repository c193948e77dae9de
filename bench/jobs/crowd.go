//go:build linux

package main

import (
	"bytes"
	"context"
	"fmt"
	"os/exec"
	"strconv"
)

// The numbers of keys of each process in a crowd of batches or sharers.
const (
	smallBatch = 10
	busyBatch  = 100
)

// crowdJob runs process number n of a crowd on the store at path. Number -1 runs first and alone, and creates the store.
type crowdJob func(path string, n int) error

// crowd compares idemctl run with a sqlite3 process that claims a key, runs the same command and records the result.
func (b *bench) crowd(ctx context.Context, size int) error {
	run := func(path string, n int) error {
		_, err := output(ctx, b.dir, b.runOnce(path, n)...)
		return err
	}
	program, err := exec.LookPath("true") // sqlite3 starts a shell, in which true is built in
	if err != nil {
		return err
	}
	var sqlite crowdJob
	if installed("sqlite3") {
		sqlite = func(path string, n int) error {
			_, err := output(ctx, b.dir, "sqlite3", "-bail", path, ".timeout 600000",
				"pragma journal_mode=wal; pragma synchronous=full",
				"create table if not exists jobs(key text primary key, status text) without rowid",
				fmt.Sprintf("insert into jobs values('%s', 'running')", item(n)),
				".system "+program,
				fmt.Sprintf("update jobs set status = 'completed' where key = '%s'", item(n)))
			return err
		}
	}
	return b.compareCrowds("run", size, run, sqlite)
}

// crowdEach gives every batch a separate scope.
func (b *bench) crowdEach(ctx context.Context, size int) error {
	each := func(path string, n int) error {
		cmd := command(ctx, b.dir, b.idemctl, "each", "--db", path, "--scope", scope+strconv.Itoa(n), "--", "true", "{}")
		cmd.Stdin = bytes.NewReader(list(smallBatch))
		_, err := finish(cmd)
		return err
	}
	return b.compareCrowds("each", size, each, nil)
}

// crowdShared returns the row in which each process adds so many keys through the library.
func crowdShared(keys int) func(*bench, context.Context, int) error {
	return func(b *bench, ctx context.Context, size int) error {
		sharer := func(store string) crowdJob {
			return func(path string, n int) error { return runSharer(ctx, store, path, n*keys, keys, "new") }
		}
		return b.compareCrowds(fmt.Sprintf("OpenShared with %d keys", keys), size, sharer("idem"), sharer("sqlite"))
	}
}

// crowdWait gives all processes of a round one key. One of them works for a second, and the others replay its result.
func (b *bench) crowdWait(ctx context.Context, size int) error {
	wait := func(path string, n int) error {
		key := item((n + size) / size)
		_, err := output(ctx, b.dir, b.idemctl, "run", "--db", path, "--key", key, "--wait", "10m", "--", "sleep", "1")
		return err
	}
	return b.compareCrowds("run --wait", size, wait, nil)
}

// compareCrowds compares processes that start together with the same ones in sequence, and with a crowd on SQLite unless that is nil.
// It fails if any process does.
func (b *bench) compareCrowds(title string, size int, job, sqlite crowdJob) error {
	var contenders []contender
	for _, c := range []struct {
		name  string
		job   crowdJob
		start func(n int, work func(int) error) error
	}{
		{"idem", job, concurrently},
		{"serial", job, serially},
		{"sqlite", sqlite, concurrently},
	} {
		if c.job == nil {
			continue
		}
		path := b.path("crowd-"+title+"-"+c.name, size)
		if err := c.job(path, -1); err != nil {
			return err
		}
		contenders = append(contenders, contender{c.name, size, func(round int) error {
			return c.start(size, func(n int) error { return c.job(path, round*size+n) })
		}})
	}
	return compare(fmt.Sprintf("%s, a crowd of %d processes", title, size), b.rounds, contenders...)
}

func serially(n int, work func(int) error) error {
	for i := range n {
		if err := work(i); err != nil {
			return err
		}
	}
	return nil
}
