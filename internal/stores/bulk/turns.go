package bulk

import (
	"context"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/core/retry"
)

const (
	// YieldTime is how long the file is left to others between two openings:
	// they look every few milliseconds.
	YieldTime = 20 * time.Millisecond
	// HoldTime is how long the file is held to write at a stretch. It is far below the
	// shortest lease: a command that runs meanwhile must be able to renew its own.
	HoldTime = 250 * time.Millisecond
)

// Step is a part of a Change. It gets a file that nothing else uses meanwhile, or else nil and a
// store that takes concurrent calls.
type Step func(s idem.Store, file *idem.BoltStore) (more bool, err error)

// Turns repeats a step until that reports that there is no more.
type Turns func(context.Context, Step) error

// On returns the turns of a guard's store.
func On(store idem.Store) Turns {
	return func(ctx context.Context, step Step) (err error) {
		if shared, ok := store.(*idem.TransientStore); ok {
			return TakeTurns(ctx, shared.Use, func(file *idem.BoltStore) (bool, error) { return step(file, file) })
		}
		for more := true; more && err == nil; {
			more, err = step(store, nil)
		}
		return err
	}
}

// TakeTurns runs work on the store that use opens, until it reports that there is no more. It leaves
// the file to others now and then.
func TakeTurns[S any](ctx context.Context, use func(context.Context, func(S) error) error, work func(S) (more bool, err error)) error {
	for {
		more := true
		err := use(ctx, func(s S) (err error) {
			for began := time.Now(); more && err == nil && time.Since(began) < HoldTime; {
				more, err = work(s)
			}
			return err
		})
		if err != nil || !more {
			return err
		}
		if !retry.Sleep(ctx, YieldTime) {
			return context.Cause(ctx)
		}
	}
}
