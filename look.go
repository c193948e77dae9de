package idem

import (
	"context"
	"errors"

	"github.com/idembolt/idem/internal/convention/naming"
)

// look returns the record of the call's key, which is zero if there is none. On a server it assumes
// that there is none: the claim then returns the record, which saves a round trip.
func (g *Guard) look(ctx context.Context, c *call) (Record, error) {
	if err := g.adoptFormerKey(ctx, c); err != nil {
		return Record{}, err
	}
	if remote, ok := g.store.(RemoteStore); ok && remote.Remote() && c.rules.Admit == nil && c.rejects(&Record{}) == nil {
		c.unread = true
		return Record{}, nil
	}
	return orZero(g.store.Get(ctx, c.key))
}

// lookAgain returns the record to continue with after a claim that was lost or rejected. A guard
// that accepts no claims still answers duplicates, so it makes the read that look has skipped.
func (g *Guard) lookAgain(ctx context.Context, c *call, winner Record, claimErr error) (Record, error) {
	unread := c.unread
	c.unread = false
	if unread && (errors.Is(claimErr, ErrClosed) || errors.Is(claimErr, ErrElsewhere)) {
		return orZero(g.store.Get(ctx, c.key))
	}
	return winner, claimErr
}

// orZero turns the ErrNotFound of a store into a zero Record.
func orZero(rec Record, err error) (Record, error) {
	if err == nil {
		return rec, nil
	}
	if errors.Is(err, ErrNotFound) {
		return Record{}, nil
	}
	return Record{}, err
}

// adoptFormerKey redirects a call for a broker message to the record under that message's former,
// shorter ID, if there is one.
func (g *Guard) adoptFormerKey(ctx context.Context, c *call) error {
	message, ok := naming.HandledMessage(ctx, c.key.ID)
	if !ok {
		return nil
	}
	former := Key{Scope: c.key.Scope, ID: message.Former(c.key.ID)}
	rec, err := g.store.Get(ctx, former)
	if err == nil && message.Owns(rec.CreatedAt) {
		c.key = former
	}
	if errors.Is(err, ErrNotFound) {
		return nil
	}
	return err
}
