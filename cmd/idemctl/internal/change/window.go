package change

import (
	"context"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/records"
	"github.com/idembolt/idem/internal/inspect/resolve"
)

// changeWindow is how many records are read before they are changed.
const changeWindow = 4096

// target is what a change keeps of a record while it waits in a window. A whole entry is ten times as large.
type target struct {
	resolve.Target
	size        int
	interrupted bool // see change.interrupted
}

// change is what a command does to each of many records.
type change struct {
	// apply writes one record, and returns the counter of its outcome or nil. See app.Bulk.Apply.
	apply func(idem.Store, resolve.Target) (counter *int, err error)
	// counted is called with each count. It may be nil if apply returns no counter.
	counted func(t *target, counter *int)
	// interrupted, unless nil, decides that field of each target.
	interrupted func(*records.Entry) bool
}

// run applies the change to the entries, a window at a time. It counts what it did, whatever ends it.
func (c change) run(ctx context.Context, store app.TurnTaker, entries records.EntrySeq) error {
	bulk := app.Bulk[target, *int]{
		Key:   func(t *target) idem.Key { return t.Key },
		Apply: func(s idem.Store, t *target) (*int, error) { return c.apply(s, t.Target) },
		Size:  func(_ idem.Store, t *target) int { return t.size },
		Done: func(t *target, counter *int) {
			if counter != nil {
				*counter++
				c.counted(t, counter)
			}
		},
	}
	var window []target
	var e records.Entry // one for all: interrupted takes its address
	var err error
	for e, err = range entries {
		if err != nil {
			return err
		}
		window = append(window, target{
			Target: resolve.Target{Key: e.Key, Version: e.Version}, size: e.Size, interrupted: c.interrupted != nil && c.interrupted(&e),
		})
		if len(window) == changeWindow {
			if err := bulk.Run(ctx, store, window); err != nil {
				return err
			}
			window = window[:0]
		}
	}
	return bulk.Run(ctx, store, window)
}
