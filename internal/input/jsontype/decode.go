package jsontype

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strings"
)

// Stored returns the summary of a result or a row, which is encoded through a pointer to it.
func Stored(t reflect.Type) Summary {
	return ShapeOf(Place{Type: t, Addressable: true, Stored: true}).Summary()
}

// Unmarshal is json.Unmarshal, except that it also reads what Go126 wrote, and that an integer in an
// interface becomes a json.Number if a float64 would be encoded with other digits.
func Unmarshal[T any](data []byte, v *T) error {
	err := decode(data, reflect.ValueOf(v).Elem())
	if err == nil {
		return nil
	}
	if change := Stored(reflect.TypeFor[T]()).Changed; change != nil {
		return fmt.Errorf("%w. If Go 1.26 stored the value, %w", err, change)
	}
	return err
}

// decode is Unmarshal for an addressable zero value.
func decode(data []byte, v reflect.Value) error {
	sum := Stored(v.Type())
	if sum.Changed != nil || !v.CanInterface() {
		return decodeEither(data, v)
	}
	return decodeCurrent(data, v, sum)
}

func decodeCurrent(data []byte, v reflect.Value, sum Summary) error {
	p := v.Addr()
	err := json.Unmarshal(data, p.Interface())
	if !sum.Open || !hasLongNumber(data) || err != nil || !hasLargeFloat(p) {
		return err
	}
	v.SetZero()
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.UseNumber()
	err = decoder.Decode(p.Interface())
	restoreFloats(p)
	return err
}

// hasLongNumber reports whether data has more digits in a row than a float64 always holds.
func hasLongNumber(data []byte) bool {
	const exactDigits = 15
	digits := 0
	for _, b := range data {
		if digits++; b < '0' || b > '9' {
			digits = 0
		}
		if digits > exactDigits {
			return true
		}
	}
	return false
}

// hasLargeFloat reports whether an interface in a decoded value holds a number that may be a rounded
// integer. It spares most values the second decoding.
func hasLargeFloat(v reflect.Value) bool {
	shape := ShapeOf(Place{Type: v.Type(), Addressable: true, Stored: true})
	switch {
	case !shape.Summary().Open, shape.decodes:
	case v.Kind() == reflect.Interface, v.Type() == reflect.TypeFor[map[string]any]():
		return v.CanInterface() && isLarge(v.Interface())
	case v.Kind() == reflect.Pointer:
		return !v.IsNil() && hasLargeFloat(v.Elem())
	case v.Kind() == reflect.Struct:
		return slices.ContainsFunc(shape.Fields, func(child Child) bool {
			f, err := v.FieldByIndexErr(child.Index)
			return err == nil && hasLargeFloat(f)
		})
	case v.Kind() == reflect.Map:
		for all := v.MapRange(); all.Next(); {
			if hasLargeFloat(all.Value()) {
				return true
			}
		}
	default:
		for i := range v.Len() {
			if hasLargeFloat(v.Index(i)) {
				return true
			}
		}
	}
	return false
}

// isLarge is hasLargeFloat for what the decoder puts into an interface.
func isLarge(v any) bool {
	switch v := v.(type) {
	case float64:
		return math.Abs(v) >= 1<<53
	case []any:
		return slices.ContainsFunc(v, isLarge)
	case map[string]any:
		for _, entry := range v {
			if isLarge(entry) {
				return true
			}
		}
	}
	return false
}

// restoreFloats replaces the numbers in the interfaces of a decoded value that a float64 can hold.
func restoreFloats(v reflect.Value) {
	shape := ShapeOf(Place{Type: v.Type(), Addressable: true, Stored: true})
	if !shape.Summary().Open || shape.decodes {
		return
	}
	switch v.Kind() {
	case reflect.Interface, reflect.Pointer:
		if v.IsNil() {
			return
		}
		if v.Elem().Type() == reflect.TypeFor[json.Number]() {
			restoreFloat(v, json.Number(v.Elem().String()))
		} else {
			restoreFloats(v.Elem())
		}
	case reflect.Slice, reflect.Array:
		for i := range v.Len() {
			restoreFloats(v.Index(i))
		}
	case reflect.Map:
		entry := reflect.New(v.Type().Elem()).Elem()
		for all := v.MapRange(); all.Next(); {
			entry.SetIterValue(all)
			restoreFloats(entry)
			v.SetMapIndex(all.Key(), entry)
		}
	case reflect.Struct:
		for _, child := range shape.Fields {
			if f, err := v.FieldByIndexErr(child.Index); err == nil {
				restoreFloats(f)
			}
		}
	}
}

func restoreFloat(in reflect.Value, n json.Number) {
	f, err := n.Float64()
	if err != nil {
		return
	}
	again, _ := json.Marshal(f) // it is finite
	if string(again) == string(n) || strings.ContainsAny(string(n), ".eE") {
		in.Set(reflect.ValueOf(f))
	}
}
