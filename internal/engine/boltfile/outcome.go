package boltfile

import (
	"errors"
	"fmt"

	"github.com/idembolt/idem/internal/engine/storage"
)

// IsLocal reports whether an error is corruption that has left the file usable.
func IsLocal(err error) bool {
	return errors.Is(err, storage.ErrCorrupt) && !IsFault(err) && !errors.Is(err, ErrUnknown)
}

// NoSpace reports whether a write has failed for lack of space, and changed nothing.
func NoSpace(err error) bool { return errors.Is(err, ErrNoSpace) }

// UnlessNoSpace drops the error of work that can wait until there is space.
func UnlessNoSpace(err error) error {
	if NoSpace(err) {
		return nil
	}
	return err
}

// AsFull gives a commit that has found no space its meaning for callers.
func AsFull(err error) error {
	if NoSpace(err) && !errors.Is(err, storage.ErrFull) {
		return fmt.Errorf("%w: %w", storage.ErrFull, err)
	}
	return err
}

// MarkNoSpace makes the system's error for a full disk match ErrNoSpace.
func MarkNoSpace(err error) error {
	if err != nil && isNoSpace(err) {
		return fmt.Errorf("%w: %w", ErrNoSpace, err)
	}
	return err
}
