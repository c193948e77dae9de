// Package jsontype tells what encoding/json will make of a value, by its type before it
// exists.
package jsontype

import (
	"encoding"
	"errors"
	"fmt"
	"reflect"
)

// ErrUnusable is matched by the error of Check.
var ErrUnusable = errors.New("JSON cannot hold it")

// Check returns an error that matches ErrUnusable for a type of which no value can be
// encoded, because it holds a channel, a function, a complex number, a rejected tag or a map with keys
// that are no text. Types that encode themselves are right.
// A pointer, slice or map is judged by its elements, except in a field, which may stay empty.
func Check(t reflect.Type) error {
	c := checker{seen: make(map[checked]bool)}
	for t != nil && !c.seen[checked{t, true}] && !Current.encodesItself(t) {
		if err := c.check(t, true); err != nil {
			return fmt.Errorf("%w: %w", ErrUnusable, err)
		}
		if k := t.Kind(); k == reflect.Pointer || k == reflect.Slice || k == reflect.Map {
			t = t.Elem()
		}
	}
	return nil
}

// RoundTrips reports whether every value of the type that can be encoded is read back
// as it was. It is sure only of simple types without methods, because a new version of
// Go can call more of them, as Go 1.27 does with AppendText and MarshalJSONTo.
func RoundTrips(t reflect.Type) bool {
	switch t.Kind() {
	case reflect.Bool, reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64,
		reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64, reflect.Uintptr,
		reflect.Float32, reflect.Float64:
		return !hasMethods(t)
	case reflect.Struct:
		return t.NumField() == 0 && !hasMethods(t)
	}
	return false
}

type checker struct{ seen map[checked]bool }

type checked struct {
	reflect.Type
	always bool
}

// check looks at a type. always says that every value of the type that Check was asked
// about has a value of this one in it: a nil pointer to a function can be encoded.
func (c checker) check(t reflect.Type, always bool) error {
	if t == nil || c.seen[checked{t, always}] || Current.encodesItself(t) {
		return nil
	}
	c.seen[checked{t, always}] = true
	switch t.Kind() {
	case reflect.Chan, reflect.Func, reflect.Complex64, reflect.Complex128, reflect.UnsafePointer:
		if always {
			return fmt.Errorf("%s", t)
		}
	case reflect.Pointer, reflect.Slice:
		return c.check(t.Elem(), false)
	case reflect.Array:
		return c.check(t.Elem(), always && t.Len() > 0)
	case reflect.Map:
		if !isKey(t.Key()) {
			return fmt.Errorf("%s: its keys are not strings", t)
		}
		return c.check(t.Elem(), false)
	case reflect.Struct:
		return c.checkFields(t, always)
	}
	return nil
}

func (c checker) checkFields(t reflect.Type, always bool) error {
	for i := range t.NumField() {
		f := t.Field(i)
		if !isShown(f) {
			continue
		}
		if always && TagOf(f).Rejected {
			return fmt.Errorf("%s.%s: this version of Go rejects the tag %#q: remove the unsupported option", t, f.Name, f.Tag)
		}
		if err := c.check(f.Type, always); err != nil {
			if f.Anonymous && !f.IsExported() {
				continue // as if it were not there
			}
			return fmt.Errorf("%s.%s: %w", t, f.Name, err)
		}
	}
	return nil
}

// isShown reports whether encoding/json looks at a field. Of a struct that is embedded
// the fields may be shown although it is not.
func isShown(f reflect.StructField) bool {
	t := f.Type
	if f.Anonymous && t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	return (f.IsExported() || f.Anonymous && t.Kind() == reflect.Struct) && f.Tag.Get("json") != "-"
}

// isKey reports whether encoding/json makes the name of a member of such a key.
func isKey(t reflect.Type) bool {
	switch t.Kind() {
	case reflect.String, reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64,
		reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64, reflect.Uintptr:
		return true
	}
	return t.Implements(reflect.TypeFor[encoding.TextMarshaler]())
}

func hasMethods(t reflect.Type) bool { return reflect.PointerTo(t).NumMethod() > 0 }
