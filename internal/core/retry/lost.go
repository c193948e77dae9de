package retry

import (
	"errors"

	"github.com/idembolt/idem/internal/engine/storage"
)

// Rejected marks the error of a write that the server has rejected, or that was never sent. The
// error's text and what it matches are unchanged.
func Rejected(err error) error { return &rejectedError{err} }

type rejectedError struct{ error }

func (e *rejectedError) Unwrap() error { return e.error }

// ConflictAfter returns the ErrConflict of a write that the store itself has resent because of
// lost. The first try may have been applied, and overwritten since. The result does not match lost.
func ConflictAfter(lost error) error { return &resentError{storage.ErrConflict, lost} }

type resentError struct {
	error
	lost error
}

func (e *resentError) Unwrap() error { return e.error }

// LostAnswer returns why a write that failed with err may still have been applied, or nil if its
// outcome is known. As idem.Store states, an error without a defined meaning leaves it open.
func LostAnswer(err error) error {
	if err == nil || errors.Is(err, storage.ErrNotFound) || errors.As(err, new(*rejectedError)) {
		return nil
	}
	if resent, ok := errors.AsType[*resentError](err); ok {
		return resent.lost
	}
	var first Backoff
	if first.mayPass(err) && first.Unconfirmed() {
		return err
	}
	return nil
}
