package token

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/core/retry"
	"github.com/idembolt/idem/internal/private"
)

// Consume uses the token up. Of all calls for one token exactly one gets nil; for
// the others the error matches ErrUsed, ErrExpired, ErrSubject or ErrUnknown. The
// text may have suffered on its way, see the package documentation; the subject is
// the one that the token was issued to.
//
// Other errors are *idem.KeyError for a bad subject, and the store's, after which
// the token may be used although nobody got nil: issue another one. If ctx ends
// before the store has begun to write, the token is not used.
func (t *Tokens) Consume(ctx context.Context, text, subject string) error {
	if err := t.checkSubject(subject); err != nil {
		return err
	}
	if err := private.CheckWrite(ctx, t.store); err != nil {
		return fmt.Errorf("consume a token of %q: %w", t.scope, err)
	}
	value, ok := parse(text)
	if !ok {
		return fmt.Errorf("consume token: %w", ErrUnknown)
	}
	key := t.keyOf(value)
	if err := t.consume(ctx, key, subjectMark(value, subject)); err != nil {
		return fmt.Errorf("consume token %q: %w", key.String(), err)
	}
	return nil
}

func (t *Tokens) consume(ctx context.Context, key idem.Key, subject string) error {
	consumer := randomText()
	rec, err := t.store.Get(ctx, key)
	for err == nil {
		used, refusal := t.use(rec, subject, consumer)
		if refusal != nil {
			return refusal
		}
		rec, err = t.store.Swap(ctx, rec.Version, used)
		switch {
		case err == nil:
			return nil
		case errors.Is(err, idem.ErrConflict) && rec.Version != 0:
			err = nil // somebody was faster: see who
		case errors.Is(err, idem.ErrConflict):
			err = idem.ErrNotFound
		case t.isConsumer(ctx, used):
			return nil
		}
	}
	if errors.Is(err, idem.ErrNotFound) {
		return ErrUnknown
	}
	return err
}

// use returns the record of the token after it was consumed, or why it cannot be.
// The subject comes first: others learn nothing else about a token.
func (t *Tokens) use(rec idem.Record, subject, consumer string) (idem.Record, error) {
	c, err := read(&rec)
	now := idem.StoreNow(t.store)
	switch {
	case err != nil:
		return idem.Record{}, err
	case c.Subject != subject:
		return idem.Record{}, ErrSubject
	case !c.Used.IsZero():
		return idem.Record{}, &UsedError{At: c.Used}
	case !now.Before(c.Expires):
		return idem.Record{}, ErrExpired
	}
	return usedRecord(rec, c, now, consumer)
}

// isConsumer looks, after a write with an open outcome, whether it was made. A
// caller who is told of an error although it has consumed the token would be told
// next that somebody else did.
func (t *Tokens) isConsumer(ctx context.Context, used idem.Record) bool {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
	defer cancel()
	rec, err := t.store.Get(ctx, used.Key)
	if err != nil || rec.Owner != used.Owner {
		return false
	}
	if !retry.OnServer(t.store) {
		return true
	}
	// A read can show a write that a failover would undo. A resent write waits for the standbys.
	rec, err = t.store.Swap(ctx, used.Version, used)
	return (err == nil || errors.Is(err, idem.ErrConflict)) && rec.Owner == used.Owner
}
