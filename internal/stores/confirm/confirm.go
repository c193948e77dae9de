// Package confirm writes records without a guard, and finds out whether a write whose answer was
// lost took effect. It resends the write, which the version makes safe, and recognizes its own by a
// random mark. See docs/adr/0029-marked-writes.md.
//
// A record keeps the marks of its last 42 writes, because other callers may write before the resent
// write arrives. A missing mark proves a failure only if that list reaches back to the record that
// the caller read. Otherwise the outcome is unknown. A plain file stores no marks, because it never
// loses an answer, and no store tests for kinds of records.
//
// The server stores do their part. Redis reports a conflict that follows its own resend with
// retry.ConflictAfter. PostgreSQL waits for its standbys if the conflicting record has the write's
// mark. Both use retry.Rejected for an error that the server sent, after which nothing is resent.
package confirm

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/core/retry"
)

// ErrUnconfirmed is matched by the error of a write that may or may not have taken effect.
var ErrUnconfirmed = errors.New("a write could not be confirmed")

// lastTryLimit bounds the one resend that follows the end of the caller's context.
const lastTryLimit = time.Second

// Put writes rec in place of old, or creates it if old has no version. It answers as Swap and
// Create do, except that after a lost answer it may return a successor of rec.
func Put(ctx context.Context, s idem.Store, old, rec idem.Record) (idem.Record, error) {
	if !losesAnswers(s) {
		return put(ctx, s, old.Version, rec)
	}
	own := retry.Marks(old.Owner).Next()
	rec.Owner = string(own)
	var current idem.Record
	lost, err := resend(ctx, s, func(ctx context.Context) (err error) {
		current, err = put(ctx, s, old.Version, rec)
		return err
	})
	conflict := errors.Is(err, idem.ErrConflict)
	switch {
	case lost == nil, err == nil:
		return current, err
	case conflict && retry.Marks(current.Owner).Include(own):
		return current, nil
	case conflict && wouldShowMark(&current, &old, &rec):
		return current, err
	}
	return idem.Record{}, fmt.Errorf("%w: %w", ErrUnconfirmed, lost)
}

// IsOwn reports whether rec, which a successful Put returned, is the record that it wrote in place
// of old, and not a successor. Dates cannot distinguish them, because a shared file may move them.
func IsOwn(old, rec idem.Record) bool {
	return rec.Owner == "" || retry.Marks(rec.Owner).Follow(retry.Marks(old.Owner))
}

func put(ctx context.Context, s idem.Store, version uint64, rec idem.Record) (idem.Record, error) {
	if version == 0 {
		return s.Create(ctx, rec)
	}
	return s.Swap(ctx, version, rec)
}

// wouldShowMark reports whether current would have the mark of rec if rec had replaced old.
func wouldShowMark(current, old, rec *idem.Record) bool {
	marks := retry.Marks(current.Owner)
	switch {
	case marks.Include(retry.Marks(old.Owner)): // the marks reach back beyond rec
		return true
	case current.CreatedAt.Equal(rec.CreatedAt):
		return !marks.Full()
	}
	// Either another caller has created the record, or old was deleted together with its marks.
	return old.Version == 0
}

// Delete removes old, and answers as the store's Delete does. A deletion leaves no mark, so if the
// record is gone after a lost answer, the error is ErrUnconfirmed: success could be reported to two
// callers, and ErrNotFound to the only one.
func Delete(ctx context.Context, s idem.Store, old idem.Record) error {
	if !losesAnswers(s) {
		return s.Delete(ctx, old.Key, old.Version)
	}
	lost, err := resend(ctx, s, func(ctx context.Context) error { return s.Delete(ctx, old.Key, old.Version) })
	if lost == nil || err == nil {
		return err
	}
	if errors.Is(err, idem.ErrConflict) {
		current, getErr := s.Get(ctx, old.Key)
		if getErr == nil && current.CreatedAt.Equal(old.CreatedAt) { // changed, not created again
			return err
		}
	}
	return fmt.Errorf("%w: %w", ErrUnconfirmed, lost)
}

// losesAnswers reports whether s is, or wraps, a server or a migration. A migration has the method
// Remote even while a file decides.
func losesAnswers(s idem.Store) bool {
	if _, remote := s.(idem.RemoteStore); remote {
		return true
	}
	wrapper, wraps := s.(interface{ Unwrap() []idem.Store })
	return wraps && slices.ContainsFunc(wrapper.Unwrap(), losesAnswers)
}

// resend calls send. If its answer is lost, resend repeats it until the store answers, ctx ends, or
// a guard would give up recording an outcome. It returns why an answer was lost, if one was, and
// the last error.
func resend(ctx context.Context, s idem.Store, send func(context.Context) error) (lost, last error) {
	if ctx.Err() != nil { // the store rejects the write
		return nil, send(ctx)
	}
	last = send(ctx)
	lost = retry.LostAnswer(last)
	if lost == nil {
		return nil, last
	}
	backoff := retry.Backoff{Server: true}
	end := time.Now().Add(retry.LimitFor(retry.SessionTimeout(s)))
	for !errors.Is(last, idem.ErrNotFound) && time.Now().Before(end) && backoff.Again(ctx, last) {
		last = send(ctx)
	}
	answered := last == nil || errors.Is(last, idem.ErrConflict) || errors.Is(last, idem.ErrNotFound)
	if answered || ctx.Err() == nil {
		return lost, last
	}
	// Without a last try, a caller who gives up during a healthy write would block its key.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), lastTryLimit)
	defer cancel()
	return lost, send(ctx)
}
