package idem

import (
	"context"
	"errors"
	"fmt"
)

// Forget removes the record of a key, so that the next call runs as for a new key. It removes a result, a stored or kept
// failure, and an interrupted attempt that is safe to rerun and has no finished steps. An absent key is no error.
// The chunks of a large HTTP response are left to the janitor, and those of a command's output until they expire.
// A key of idemsql.DoTx also has a marker, which only idemsql.Forget removes.
//
// Errors: *InProgressError while an attempt runs, or while an interrupted command of idemctl has processes left on this machine;
// *InterruptedError for any other unfinished attempt, see Guard.Settle;
// ErrInvalidInput for a record that stands for no work, such as a lock or the row of a table; *KeyError; the store's error.
func (g *Guard) Forget(ctx context.Context, key Key) error {
	if err := key.Validate(); err != nil {
		return err
	}
	err := g.complete.check(ctx, g.store)
	if err == nil {
		err = g.forget(ctx, key)
	}
	if err != nil && !errors.Is(err, ErrNotFound) {
		return fmt.Errorf("forget %q: %w", key.String(), err)
	}
	return nil
}

func (g *Guard) forget(ctx context.Context, key Key) error {
	var reread uint64
	for {
		rec, err := g.store.Get(ctx, key)
		switch {
		case err != nil:
			return err
		case !StandsForWork(rec.BuiltinKind()):
			return fmt.Errorf("%w: it is of kind %q: remove it through the package that wrote it", ErrInvalidInput, rec.Kind)
		case Running(g.store, rec):
			return &InProgressError{Record: rec, RetryAfter: g.retryAfter(&rec)}
		case rec.State == Processing && rec.Version != reread: // the owner is gone, but may have finished since the read
			reread = rec.Version
		default:
			if err := checkSurvivors(ctx, &rec); err != nil {
				return fmt.Errorf("%w: %w", &InProgressError{Record: rec, RetryAfter: g.retryAfter(&rec)}, err)
			}
			if rec.Unresolved() || len(rec.Steps) > 0 {
				return &InterruptedError{Record: rec}
			}
			if err := g.store.Delete(ctx, key, rec.Version); !errors.Is(err, ErrConflict) {
				return err
			}
		}
	}
}
