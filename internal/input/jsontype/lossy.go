package jsontype

import (
	"errors"
	"fmt"
	"reflect"
)

// CheckStored returns the loss that keeps values of a type from being stored, or nil. lossy accepts
// every loss but one that matches ErrGarbled.
func CheckStored(t reflect.Type, lossy bool) error {
	lost := Stored(t).Lost
	if lossy && !errors.Is(lost, ErrGarbled) {
		return nil
	}
	return lost
}

// Advise appends advice on how to accept a loss, unless the loss cannot be accepted.
func Advise(lost error, advice string) error {
	if errors.Is(lost, ErrGarbled) {
		return lost
	}
	return fmt.Errorf("%w. %s", lost, advice)
}
