package result

import (
	"context"
	"errors"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/expiry"
)

// Renew keeps the n chunks of the value for at least the retention from now. It adds the slack of a
// sliding retention, so that most calls only read the first chunk. That one expires first and is
// renewed last, so the next call completes a renewal that was stopped.
//
// A missing or corrupt chunk ends the renewal without an error, because reading the value reports it.
func (v Chunks) Renew(ctx context.Context, store idem.Store, n int, retention time.Duration) error {
	now := idem.StoreNow(store)
	first, err := store.Get(ctx, v.chunk(0))
	if err == nil && first.ExpiresAt.Sub(now) >= retention {
		return nil
	}
	until := now.Add(expiry.Lifetime(retention, true)).Truncate(time.Microsecond)
	for i := n - 1; i >= 0 && err == nil; i-- {
		err = keepUntil(ctx, store, v.chunk(i), until)
	}
	if errors.Is(err, idem.ErrNotFound) || errors.Is(err, idem.ErrCorrupt) || errors.Is(err, idem.ErrFormat) {
		return nil
	}
	return err
}

func keepUntil(ctx context.Context, store idem.Store, key idem.Key, until time.Time) error {
	chunk, err := store.Get(ctx, key)
	if err != nil {
		return err
	}
	_, err = idem.Internal.Amend(ctx, store, chunk, func(next *idem.Record) bool {
		short := next.ExpiresAt.Before(until)
		next.ExpiresAt = until
		return short
	})
	return err
}
