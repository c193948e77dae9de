package idempg

import (
	"context"
	"errors"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/expiry"
)

// interrupt leaves a message to an operator, after its handler may have ended the transaction.
// The record replaces a mark that the handler has committed. It returns the error for the caller.
func (in *Inbox) interrupt(ctx context.Context, messageID string, ended, cause error) error {
	ctx = context.WithoutCancel(ctx) // Config.Timeout bounds each write
	rec := in.markOf(messageID)
	rec.State, rec.Value, rec.Error = idem.Interrupted, nil, ended.Error()
	rec.OnInterrupted = idem.RecoveryFailClosed
	if ordinary := rec.ExpiresAt; expiry.BelowFloor(ordinary, rec.UpdatedAt) {
		rec.ExpiresAt = rec.UpdatedAt.Add(expiry.FloorLifetime)
		rec.SetOrdinaryExpiry(ordinary, in.retention)
	}
	for {
		stored, err := in.store.Create(ctx, rec)
		if errors.Is(err, idem.ErrConflict) {
			stored, err = in.store.Swap(ctx, stored.Version, rec)
		}
		switch {
		case err == nil:
			return &idem.InterruptedError{Record: stored, Cause: cause}
		case !errors.Is(err, idem.ErrConflict):
			return &idem.NotRecordedError{Key: rec.Key, Store: err, Func: cause}
		}
	}
}
