// Package health decides whether an open store still accepts calls: it may be closed, or poisoned by an outcome that is unknown.
package health

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/idembolt/idem/internal/engine/boltfile"
	"github.com/idembolt/idem/internal/engine/pagewalk"
	"github.com/idembolt/idem/internal/engine/storage"
)

// State is the health of one opening. The zero value accepts calls.
type State struct {
	calls    callGate
	poisoned atomic.Pointer[PoisonedError]
	corrupt  atomic.Uint64
}

// PoisonedError says what made the store refuse all further work.
type PoisonedError struct{ Cause error }

func (e *PoisonedError) Error() string { return fmt.Sprintf("the store is poisoned: %v", e.Cause) }

// Unwrap returns the cause.
func (e *PoisonedError) Unwrap() error { return e.Cause }

// Is reports whether target is storage.ErrPoisoned.
func (e *PoisonedError) Is(target error) bool { return target == storage.ErrPoisoned }

// Enter begins a call, which ends with Leave: Close waits for it.
func (s *State) Enter(ctx context.Context) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	open := s.calls.enter()
	err := s.Usable()
	switch {
	case open && err != nil:
		s.Leave()
	case !open && err == nil:
		return storage.ErrClosed
	}
	return err
}

// Leave ends a call.
func (s *State) Leave() { s.calls.leave() }

// Close rejects new calls and waits for the others. It must be called at most once.
func (s *State) Close() { s.calls.close() }

// IsClosed reports whether Close was called.
func (s *State) IsClosed() bool { return s.calls.isClosed() }

// Ready returns the error that every call would return now, or nil.
func (s *State) Ready() error {
	if err := s.Usable(); err != nil {
		return err
	}
	if s.IsClosed() {
		return storage.ErrClosed
	}
	return nil
}

// Usable returns the error of a store that is poisoned.
func (s *State) Usable() error {
	if p := s.poisoned.Load(); p != nil {
		return p
	}
	return nil
}

// Poison makes every later call fail with the cause and returns the error for this one. The first cause stays.
func (s *State) Poison(cause error) error {
	s.poisoned.CompareAndSwap(nil, &PoisonedError{boltfile.Explain(cause)})
	return s.poisoned.Load()
}

// ReadError poisons the store if reading went beyond a corrupt item: after a fault the file is not the one that was opened, or bbolt makes no
// sense of it, and after a failed commit what a read would see may not be on disk.
func (s *State) ReadError(err error) error {
	if err != nil && (boltfile.IsFault(err) || errors.Is(err, boltfile.ErrUnknown)) {
		return s.Poison(err)
	}
	if err != nil {
		s.Notice(err)
	}
	return boltfile.Explain(err)
}

// Notice remembers the page that an error reports as corrupt.
func (s *State) Notice(err error) {
	if !boltfile.IsLocal(err) {
		return
	}
	if p, ok := errors.AsType[pagewalk.Problem](err); ok {
		s.corrupt.Store(p.Page)
	}
}

// CorruptPage returns the last page that was noticed, or 0.
func (s *State) CorruptPage() uint64 { return s.corrupt.Load() }
