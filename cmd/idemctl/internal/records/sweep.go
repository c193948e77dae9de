package records

import (
	"context"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/internal/convention/chunks"
	"github.com/idembolt/idem/internal/resolve"
)

// SweepChunks removes the chunks that no record refers to: those of the given keys, or all if there are none. It holds a file only in
// turns.
func SweepChunks(ctx context.Context, a *app.App, keys []idem.Key) error {
	var left []*chunks.Sweeper
	for _, key := range keys {
		left = append(left, resolve.Sweepers(key)...)
	}
	if len(keys) == 0 {
		left = resolve.Sweepers(idem.Key{})
	}
	return a.Turns(ctx, func(s app.Store) (bool, error) {
		more, err := left[0].Step(ctx, s, app.HoldTime/2)
		if !more {
			left = left[1:]
		}
		return len(left) > 0, err
	})
}
