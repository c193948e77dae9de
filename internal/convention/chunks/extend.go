package chunks

import (
	"context"
	"errors"
	"time"

	"github.com/idembolt/idem"
)

// Extend keeps the chunks of the value at least until the given time. It passes over those that are corrupt or gone, which Read reports.
func (v Value) Extend(ctx context.Context, store idem.Store, until time.Time) error {
	for chunk, err := range scan(ctx, store, v.query()) {
		if err != nil && chunk.Key == (idem.Key{}) {
			return err
		}
		if err != nil {
			continue
		}
		for chunk.Version != 0 && chunk.ExpiresAt.Before(until) { // after a conflict, chunk is the current record
			chunk.ExpiresAt = until
			if chunk, err = store.Swap(ctx, chunk.Version, chunk); err != nil && !errors.Is(err, idem.ErrConflict) {
				return err
			}
		}
	}
	return nil
}
