package idem

import (
	"errors"
	"fmt"
	"reflect"

	"github.com/idembolt/idem/internal/core/rules"
	"github.com/idembolt/idem/internal/input/fields"
	"github.com/idembolt/idem/internal/input/jsontype"
)

// WithLossyJSON accepts inputs and results of which encoding/json leaves something out, such as an
// unexported field. Inputs that differ only in that then match, and a result comes back without it.
// Use it for a type that you cannot change, and whose JSON has all that matters.
//
// A result is still rejected if a method would decode what the encoder wrote without that method's
// counterpart, as in a map of big.Int, or in a struct that would come back empty because it gets its
// UnmarshalJSON from an embedded field with a JSON name. As a guard's default, the option applies to
// every call.
func WithLossyJSON() CallOption { return callOption(func(c *callSettings) { c.lossy = true }) }

// lossyInput is the error for an input of which JSON leaves something out.
func lossyInput(lost error) error {
	return rules.Misuse(fmt.Errorf("%w: JSON leaves out part of the input: %w. "+
		"A new pointer, exported field, name or tag can be a changed input for existing keys. "+
		"Until those have expired, or to compare only what JSON has, pass WithLossyJSON instead", ErrInvalidInput, lost))
}

// lossyResult is the error for a result of which JSON leaves something out.
func lossyResult(lost error) error {
	const advice = "Stored results may not fit a changed type. Until they have expired, or to keep only what JSON has, pass WithLossyJSON instead"
	return rules.Misuse(fmt.Errorf("%w: JSON cannot store the whole result: %w", ErrInvalidInput, jsontype.Advise(lost, advice)))
}

// checkResult returns an error if results of type T would not be stored whole.
func checkResult[T any](lossy bool) error {
	if lost := jsontype.CheckStored(reflect.TypeFor[T](), lossy); lost != nil {
		return lossyResult(lost)
	}
	return nil
}

// rejects returns an error if the call's types keep it from claiming a key that has rec, which is
// zero for a new key. Finished steps must not be stranded, so their operation may resume, unless its
// result would be garbled.
func (c *call) rejects(rec *Record) error {
	resumes := rec.unfinished() && len(rec.Steps) > 0
	switch {
	case errors.Is(c.badResult, jsontype.ErrGarbled):
		return c.badResult
	case resumes:
		return nil
	case c.omitted.Lost != nil && !c.lossy:
		return lossyInput(c.omitted.Lost)
	}
	return c.badResult
}

// storedResult is a function's result in the form in which it is stored, and as a repeat
// will read it: the first caller gets that too, so that it decides nothing by what a
// repeat does not see.
type storedResult[T any] struct {
	enc  []byte
	back T
	err  error // it cannot be encoded or read back, or is too large
}

func storeResult[T any](v T, lossy bool) (r storedResult[T]) {
	r.enc, r.err = encodeValue(v, lossy)
	switch {
	case r.err != nil:
		return r
	case len(r.enc) > MaxValueBytes:
		r.err = fmt.Errorf("it has %d bytes, at most %d are kept", len(r.enc), MaxValueBytes)
		return r
	case isRaw[T]() || jsontype.RoundTrips(reflect.TypeFor[T]()):
		r.back = v
		return r
	}
	var back T // decoding into r would move that to the heap in every call
	if err := jsontype.Unmarshal(r.enc, &back); err != nil {
		return storedResult[T]{err: fmt.Errorf("it cannot be read back: %w", err)}
	}
	r.back = back
	return r
}

// checkFunction refuses, before a key is claimed, what could only fail after the work:
// no function, or one whose results can never be stored.
func checkFunction[T any](g *Guard, missing bool) error {
	if missing {
		return fmt.Errorf("%w: the function is nil", ErrInvalidInput)
	}
	t := reflect.TypeFor[T]()
	known, ok := g.resultTypes.Load(t)
	if !ok {
		err := jsontype.Check(t)
		known, _ = g.resultTypes.LoadOrStore(t, &err)
	}
	if err := *known.(*error); err != nil {
		return fmt.Errorf("%w: the function's result could not be stored: %w", ErrInvalidInput, err)
	}
	return nil
}

// isRaw reports whether results of type T are stored as they are.
func isRaw[T any]() bool {
	_, raw := any((*T)(nil)).(*[]byte)
	return raw
}

// holdsNothing reports whether T has only one value, as struct{} does, so that a replay needs no stored one.
func holdsNothing[T any]() bool { return reflect.TypeFor[T]().Size() == 0 }

// encodeValue is the stored form of a result: JSON, or the bytes themselves.
func encodeValue[T any](v T, lossy bool) ([]byte, error) {
	if isRaw[T]() {
		return any(v).([]byte), nil
	}
	data, lost, err := fields.Marshal(v, lossy)
	if lost != nil {
		return nil, lossyResult(lost)
	}
	return data, err
}

// DecodeValue reads the result that Do stored in a record. It returns an error
// that matches ErrUndecodable if it does not fit T. A T that holds nothing, such as struct{}, fits every record.
func DecodeValue[T any](rec Record) (T, error) {
	if isRaw[T]() {
		return any(rec.Value).(T), nil
	}
	var v T
	if err := jsontype.Unmarshal(rec.Value, &v); err != nil && !holdsNothing[T]() {
		return v, fmt.Errorf("%w: %q into %T: %w", ErrUndecodable, rec.Key.String(), v, err)
	}
	return v, nil
}
