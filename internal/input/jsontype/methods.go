package jsontype

import (
	"bytes"
	"encoding"
	"encoding/json"
	"errors"
	"reflect"
)

// method is a way in which a type encodes itself. The encoder prefers the greater.
type method int

const (
	noMethod method = iota
	textMethod
	jsonMethod
)

func methodOf(t reflect.Type) method {
	if t.NumMethod() == 0 {
		return noMethod
	}
	_, streams := t.MethodByName("MarshalJSONTo") // GOEXPERIMENT=nojsonv2 lacks the interface
	switch {
	case streams, t.Implements(reflect.TypeFor[json.Marshaler]()):
		return jsonMethod
	case IsText(t), t.Implements(reflect.TypeFor[encoding.TextMarshaler]()):
		return textMethod
	}
	return noMethod
}

// encodesItself reports whether the type, or a pointer to it, has a method that encodes it.
func encodesItself(t reflect.Type) bool {
	return max(methodOf(t), methodOf(reflect.PointerTo(t))) > noMethod
}

// needsPointer reports whether the encoder prefers a method that only a pointer to t has.
func needsPointer(t reflect.Type) bool { return methodOf(reflect.PointerTo(t)) > methodOf(t) }

func decodesItself(t reflect.Type) bool {
	if t.Name() == "" { // the decoder does not look for the methods of such a field
		return false
	}
	p := reflect.PointerTo(t)
	_, streams := p.MethodByName("UnmarshalJSONFrom")
	return streams || p.Implements(reflect.TypeFor[json.Unmarshaler]()) || p.Implements(reflect.TypeFor[encoding.TextUnmarshaler]())
}

// Reflection cannot tell a method that a struct declares from one that it gets from an embedded
// field. The functions below therefore try the method on a sample, never on a caller's value.

// newSample returns a pointer to a struct whose embedded field is zero. If filled is set, its other
// fields are not. The result is invalid if that field cannot be given a value.
func newSample(t reflect.Type, embedded reflect.StructField, filled bool) reflect.Value {
	sample := reflect.New(t)
	if filled {
		fill(sample.Elem(), sampleDepth, embedded.Index[0])
	}
	switch f := sample.Elem().FieldByIndex(embedded.Index); {
	case f.Kind() == reflect.Pointer && f.CanSet():
		f.Set(reflect.New(f.Type().Elem()))
	case f.Kind() == reflect.Pointer, f.Kind() == reflect.Interface:
		return reflect.Value{}
	}
	return sample
}

// sampleDepth bounds the size of a sample, whose type may be recursive.
const sampleDepth = 3

// fill gives v a value other than zero, as far as reflection can. Of a struct, it leaves out the
// field with the index except.
func fill(v reflect.Value, depth, except int) {
	switch kind := v.Kind(); {
	case depth == 0:
	case kind == reflect.Struct:
		for i := range v.NumField() {
			if i != except {
				fill(v.Field(i), depth-1, -1)
			}
		}
	case !v.CanSet():
	case kind == reflect.Bool:
		v.SetBool(true)
	case kind == reflect.String:
		v.SetString("1")
	case v.CanInt(), v.CanUint(), v.CanFloat(), kind == reflect.Interface && v.NumMethod() == 0:
		v.Set(reflect.ValueOf(1).Convert(v.Type()))
	case kind == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(v.Elem(), depth-1, -1)
	case kind == reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
	case kind == reflect.Map:
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(reflect.Zero(v.Type().Key()), reflect.Zero(v.Type().Elem()))
	}
}

// encodesLike reports whether a sample of the struct t is encoded like its embedded field alone.
// If the samples cannot tell, the answer is true.
func encodesLike(t reflect.Type, embedded reflect.StructField, filled bool) bool {
	sample := newSample(t, embedded, filled)
	if !sample.IsValid() {
		return true
	}
	alone := func() []byte { return encodeSample(reflect.New(pointee(embedded.Type))) }
	inner := alone()
	return bytes.Equal(encodeSample(sample), inner) || !bytes.Equal(alone(), inner)
}

// decodesOnly reports whether decoding a sample of the struct t sets no field but the embedded one.
func decodesOnly(t reflect.Type, embedded reflect.StructField) bool {
	sample, back := newSample(t, embedded, true), newSample(t, embedded, false)
	if !sample.IsValid() {
		return true
	}
	data := encodeSample(sample)
	if try(func() error { return json.Unmarshal(data, back.Interface()) }) != nil {
		return false
	}
	filled := false
	for i := range t.NumField() {
		if i == embedded.Index[0] {
			continue
		}
		if !back.Elem().Field(i).IsZero() {
			return false
		}
		filled = filled || !sample.Elem().Field(i).IsZero()
	}
	return filled
}

// encodeSample returns nil if a method fails.
func encodeSample(sample reflect.Value) (data []byte) {
	_ = try(func() (err error) {
		data, err = json.Marshal(sample.Interface())
		return err
	})
	return data
}

// try turns a panic into an error, because a program's method need not expect a sample.
func try(call func() error) (err error) {
	defer func() {
		if recover() != nil {
			err = errors.New("the method panicked")
		}
	}()
	return call()
}
