package rules

import "errors"

// ErrMisuse is matched by the error for a fault in the program, such as a type that JSON cannot hold
// whole. Every message would meet it until the program is corrected, so consumers treat it as an outage.
var ErrMisuse = errors.New("the program misuses idem")

// Misuse returns err with its text unchanged, so that it also matches ErrMisuse.
func Misuse(err error) error { return misuse{err} }

type misuse struct{ error }

func (m misuse) Unwrap() error      { return m.error }
func (misuse) Is(target error) bool { return target == ErrMisuse }
