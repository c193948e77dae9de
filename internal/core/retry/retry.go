package retry

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/idembolt/idem/internal/engine/storage"
)

// This file decides whether and when to repeat a write that records finished work.
//
// Such a write is conditional on a version, so repeating it never overwrites another attempt or an operator. The caller must
// recognize its own earlier write in a conflict.

// Limit bounds one write, including its retries, unless a session timeout asks for more or the write is waiting for its turn in a
// file: see LimitFor and Wait.
const Limit = 30 * time.Second

// longestSession keeps what is derived from a session timeout within the range of a lease.
const longestSession = 365 * 24 * time.Hour

// Outlast returns the least duration of a timer that must not end work before its session does. A session survives an outage of
// at most 0.7 of its timeout, and a lease one of at least half its length.
func Outlast(sessionTimeout time.Duration) time.Duration {
	return 2 * min(sessionTimeout, longestSession)
}

// LimitFor is Limit for a process with the given session timeout, which is 0 without a session.
func LimitFor(sessionTimeout time.Duration) time.Duration { return max(Limit, Outlast(sessionTimeout)) }

// SessionTimeout returns the longest session timeout of an idem.Store and those that it wraps, or 0 if none has a session.
func SessionTimeout[Store any](s Store) (longest time.Duration) {
	if server, ok := any(s).(interface{ SessionTimeout() time.Duration }); ok {
		return server.SessionTimeout()
	}
	if w, ok := any(s).(interface{ Unwrap() []Store }); ok {
		for _, inner := range w.Unwrap() {
			longest = max(longest, SessionTimeout(inner))
		}
	}
	return longest
}

const (
	firstPause   = 5 * time.Millisecond
	longestPause = 500 * time.Millisecond
)

// Never marks a store's error as one that waiting does not cure. Its text and what it matches are unchanged.
func Never(err error) error { return &lastingError{err} }

type lastingError struct{ error }

func (e *lastingError) Unwrap() error { return e.error }

// Dropped marks the error of a call whose connection a local service has closed. A write may have been applied. The next try reaches
// that service again, its successor or its file. The error's text and what it matches are unchanged.
func Dropped(err error) error { return &droppedError{err} }

type droppedError struct{ error }

func (e *droppedError) Unwrap() error { return e.error }

// IsDropped reports whether err has the mark of Dropped.
func IsDropped(err error) bool { return err != nil && errors.As(err, new(*droppedError)) }

// OnServer reports whether an idem.Store, or one that it wraps, is an idem.RemoteStore.
func OnServer[Store any](s Store) bool {
	if w, ok := any(s).(interface{ Unwrap() []Store }); ok && slices.ContainsFunc(w.Unwrap(), OnServer[Store]) {
		return true
	}
	r, ok := any(s).(interface{ Remote() bool })
	return ok && r.Remote()
}

// Backoff paces the retries of one write.
type Backoff struct {
	// Server treats unclassified errors as an outage: a restart or failover produces many kinds, for a while. Other stores get
	// one retry, which determines whether the write was applied.
	Server bool
	// Stop, if not nil, ends the retries when it is closed.
	Stop <-chan struct{}

	pause       time.Duration
	unconfirmed bool
	wasAbsent   bool
}

// Unconfirmed reports whether a failed try may have been applied.
func (b *Backoff) Unconfirmed() bool { return b.unconfirmed }

// Again reports whether to repeat a write that returned err, and waits until that is due.
func (b *Backoff) Again(ctx context.Context, err error) bool {
	if err == nil || !b.mayPass(err) {
		return false
	}
	b.pause = min(max(firstPause, 2*b.pause), longestPause)
	select {
	case <-time.After(b.pause):
		return ctx.Err() == nil && (!Overdue(ctx) || IsDropped(err)) // a stalled service drops the writes that wait for their turn
	case <-ctx.Done():
	case <-b.Stop:
	}
	return false
}

func (b *Backoff) mayPass(err error) bool {
	is := func(targets ...error) bool {
		return slices.ContainsFunc(targets, func(target error) bool { return errors.Is(err, target) })
	}
	switch {
	case errors.As(err, new(*lastingError)):
		return false
	case IsDropped(err):
		b.unconfirmed = true
		return true
	case is(storage.ErrLocked, storage.ErrUnavailable):
		return true
	case is(storage.ErrAbsent):
		b.wasAbsent = true
		return true
	case b.wasAbsent && is(storage.ErrNotIdem, storage.ErrCorrupt, storage.ErrJournal):
		return true // the files are incomplete while they are written back
	case is(storage.ErrReadOnly):
		return b.Server // a standby that is being promoted
	case is(storage.ErrConflict, storage.ErrFull, storage.ErrClosed, storage.ErrPoisoned, storage.ErrCorrupt, storage.ErrFormat,
		storage.ErrInvalidRecord, storage.ErrInvalidKey, storage.ErrElsewhere):
		return false
	}
	first := !b.unconfirmed
	b.unconfirmed = true
	return first || b.Server
}
