//go:build linux

package main

import (
	"context"
	"fmt"
	"os"
)

// runStart compares the start-up of idemctl with that of an empty Go program.
func (b *bench) runStart(ctx context.Context, runs int) error {
	source, empty := b.path("empty.go"), b.path("empty")
	if err := os.WriteFile(source, []byte("package main\n\nfunc main() {}\n"), 0o600); err != nil {
		return err
	}
	if err := build(ctx, b.root, source, empty); err != nil {
		return err
	}
	replay := b.runOnce(b.path("started"), 0)
	if _, err := output(ctx, b.dir, replay...); err != nil {
		return err
	}
	repeat := func(name string, args ...string) contender {
		return contender{name, runs, func(int) (err error) {
			for n := 0; n < runs && err == nil; n++ {
				_, err = output(ctx, b.dir, args...)
			}
			return err
		}}
	}
	return compare(fmt.Sprintf("%d starts", runs), 3*b.rounds, repeat("empty", empty), repeat("version", b.idemctl, "version"), repeat("replay", replay...))
}
