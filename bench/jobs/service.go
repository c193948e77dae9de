//go:build linux

package main

import (
	"context"
	"fmt"
	"path/filepath"
	"strconv"
)

// baselineTree extracts the baseline commit, and returns its directory.
func (b *bench) baselineTree(ctx context.Context) (string, error) {
	if _, err := output(ctx, b.root, "git", "archive", "--prefix=tree/", "-o", b.path("tree.tar"), b.baseline); err != nil {
		return "", err
	}
	_, err := output(ctx, b.dir, "tar", "-xf", "tree.tar")
	return b.path("tree"), err
}

// service builds one program against the working tree and against the baseline commit.
func (b *bench) service(ctx context.Context, keys int) error {
	baseline, err := b.baselineTree(ctx)
	if err != nil {
		return err
	}
	for name, tree := range map[string]string{"current": b.root, "baseline": baseline} {
		if err := build(ctx, tree, filepath.Join(b.root, "bench/jobs/testdata/service.go"), b.path(name)); err != nil {
			return err
		}
	}
	for _, callers := range []int{1, 32} {
		var contenders []contender
		for _, name := range []string{"current", "baseline"} {
			contenders = append(contenders, contender{name, callers * keys, func(int) error {
				return b.feed(ctx, nil, b.path(name), "-db", b.path(name, callers), "-callers", strconv.Itoa(callers), "-keys", strconv.Itoa(keys))
			}})
		}
		if err := compare(fmt.Sprintf("service, %d × %d new keys, baseline %s", callers, keys, b.baseline), 3*b.rounds, contenders...); err != nil {
			return err
		}
	}
	return nil
}
