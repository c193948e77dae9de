package storage

import (
	"errors"
	"fmt"
)

// Next steps after corruption.
const (
	RunCheck   = "see idemctl check"
	RunSalvage = "it cannot be repaired automatically: stop the service and run idemctl salvage --in-place"
)

type advisedError struct{ error }

func (e advisedError) Unwrap() error { return e.error }

// Advised marks an error whose text names the next step.
func Advised(err error) error { return advisedError{err} }

// Advise adds the next step to an ErrCorrupt that names none yet. It returns other errors unchanged.
func Advise(err error, step string) error {
	if !errors.Is(err, ErrCorrupt) || errors.As(err, new(advisedError)) {
		return err
	}
	return Advised(fmt.Errorf("%w; %s", err, step))
}
