package jsontype

import (
	"encoding"
	"fmt"
	"reflect"
)

// isStringWithText reports whether a key is a string with both text methods. The encoder writes the
// string itself, but the decoder passes that to UnmarshalText.
func isStringWithText(key reflect.Type) bool {
	p := reflect.PointerTo(key)
	return key.Kind() == reflect.String && writesText(p) && implements[encoding.TextUnmarshaler](p)
}

// CheckKeys returns an error if a map key in a result or a row would not be read back as it is.
// The value must have been encoded, which proves that it has no cycle.
func CheckKeys(v reflect.Value) error {
	return checkKeys(v, Place{Type: v.Type(), Addressable: true, Stored: true})
}

func checkKeys(v reflect.Value, p Place) error {
	s := ShapeOf(p)
	if !v.IsValid() || !s.Summary().TextKeys {
		return nil
	}
	for _, child := range s.Fields {
		if err := checkKeys(child.In(v), child.Place); err != nil {
			return err
		}
	}
	switch {
	case s.Elem == nil:
		return nil
	case v.Kind() == reflect.Pointer:
		return checkKeys(v.Elem(), *s.Elem)
	}
	for key, element := range v.Seq2() {
		if s.textKeys && !keyReadsBack(key) {
			return fmt.Errorf("the encoder skips the MarshalText of %s, and UnmarshalText does not accept a key unchanged: use string keys", key.Type())
		}
		if err := checkKeys(element, *s.Elem); err != nil {
			return err
		}
	}
	return nil
}

func keyReadsBack(key reflect.Value) bool {
	back := reflect.New(key.Type())
	decoder, ok := reflect.TypeAssert[encoding.TextUnmarshaler](back)
	return ok && decoder.UnmarshalText([]byte(key.String())) == nil && back.Elem().String() == key.String()
}
