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

func (c Codec) methodOf(t reflect.Type) method {
	switch {
	case t.NumMethod() == 0:
		return noMethod
	case implements[json.Marshaler](t), c == Current && encodesToStream(t):
		return jsonMethod
	case implements[encoding.TextMarshaler](t), c == Current && IsText(t):
		return textMethod
	}
	return noMethod
}

func implements[I any](t reflect.Type) bool { return t.Implements(reflect.TypeFor[I]()) }

// encodesToStream and decodesFromStream report whether t has that method of encoding/json/v2.
// GOEXPERIMENT=nojsonv2 lacks that package and its interfaces.
//
// The argument of MethodByName must be a constant. Otherwise the linker keeps every exported method
// in each program that uses idem.
func encodesToStream(t reflect.Type) bool {
	m, ok := t.MethodByName("MarshalJSONTo")
	return ok && takesCoder(t, m, "Encoder")
}

func decodesFromStream(t reflect.Type) bool {
	m, ok := t.MethodByName("UnmarshalJSONFrom")
	return ok && takesCoder(t, m, "Decoder")
}

// takesCoder reports whether the method m of t takes a pointer to the coder of package jsontext.
func takesCoder(t reflect.Type, m reflect.Method, coder string) bool {
	if t.Kind() == reflect.Interface {
		return true
	}
	if m.Type.NumIn() != 2 || m.Type.NumOut() != 1 || m.Type.Out(0) != reflect.TypeFor[error]() {
		return false
	}
	in := m.Type.In(1)
	return in == reflect.PointerTo(pointee(in)) && in.Elem().PkgPath() == "encoding/json/jsontext" && in.Elem().Name() == coder
}

// encodesItself reports whether the type, or a pointer to it, has a method that encodes it.
func (c Codec) encodesItself(t reflect.Type) bool {
	return max(c.methodOf(t), c.methodOf(reflect.PointerTo(t))) > noMethod
}

// needsPointer reports whether the encoder prefers a method that only a pointer to t has.
func (c Codec) needsPointer(t reflect.Type) bool {
	return c.methodOf(reflect.PointerTo(t)) > c.methodOf(t)
}

// hasDecoder reports whether a pointer to t has a method that decodes it.
func (c Codec) hasDecoder(t reflect.Type) bool {
	p := reflect.PointerTo(t)
	return implements[json.Unmarshaler](p) || implements[encoding.TextUnmarshaler](p) ||
		c == Current && decodesFromStream(p)
}

// decodesItself reports whether Unmarshal leaves a value to its method.
func (c Codec) decodesItself(t reflect.Type) bool { return c.hasDecoder(t) && !c.borrowsDecoder(t) }

// borrowsDecoder reports whether t is a struct without a name that is encoded by its fields, but has
// the decoding method of one of them, which cannot read the whole.
func (c Codec) borrowsDecoder(t reflect.Type) bool {
	if t.Name() != "" || t.Kind() != reflect.Struct || !c.hasDecoder(t) || c.encodesItself(t) {
		return false
	}
	first := t.Field(0)
	return t.NumField() > 1 || first.Type.Kind() != reflect.Struct || first.Tag.Get("json") != ""
}

// Reflection cannot distinguish a method that a struct declares from one that it gets from an
// embedded field. The functions below therefore try the method on a sample, never on a caller's
// value.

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
func (c Codec) encodesLike(t reflect.Type, embedded reflect.StructField, filled bool) bool {
	sample := newSample(t, embedded, filled)
	if !sample.IsValid() {
		return true
	}
	alone := func() []byte { return c.encodeSample(reflect.New(pointee(embedded.Type))) }
	inner := alone()
	return bytes.Equal(c.encodeSample(sample), inner) || !bytes.Equal(alone(), inner)
}

// decodesOnly reports whether decoding a sample of the struct t sets no field but the embedded one.
func decodesOnly(t reflect.Type, embedded reflect.StructField) bool {
	sample, back := newSample(t, embedded, true), newSample(t, embedded, false)
	if !sample.IsValid() {
		return true
	}
	data := Current.encodeSample(sample)
	if err := decodeSample(data, back); err != nil { // the embedded method may reject its zero value
		alone := decodeSample(data, reflect.New(pointee(embedded.Type)))
		return data != nil && alone != nil && alone.Error() == err.Error() && t.NumField() > 1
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

// readsBack reports whether a sample of t that has been decoded is encoded as before.
func readsBack(t reflect.Type) bool {
	data, back := encodeFilled(t), reflect.New(t)
	return data == nil || decodeSample(data, back) == nil && bytes.Equal(Current.encodeSample(back), data)
}

// readsNothing reports whether decoding a sample of t sets nothing, or fails as it does for the embedded type.
func readsNothing(t, embedded reflect.Type) bool {
	data, back := encodeFilled(t), reflect.New(t)
	if err := decodeSample(data, back); err != nil {
		alone := decodeSample(data, reflect.New(pointee(embedded)))
		return alone != nil && alone.Error() == err.Error()
	}
	return back.Elem().IsZero()
}

// encodeFilled encodes a sample of t in which no field is zero.
func encodeFilled(t reflect.Type) []byte {
	sample := reflect.New(t)
	fill(sample.Elem(), sampleDepth+1, -1)
	return Current.encodeSample(sample)
}

// decodesThroughNil reports whether the method that decodes the struct t needs an embedded pointer to be set.
func decodesThroughNil(t reflect.Type) bool {
	for f := range t.Fields() {
		if !f.Anonymous || f.Type.Kind() != reflect.Pointer || !f.IsExported() || !Current.hasDecoder(f.Type.Elem()) {
			continue
		}
		data := Current.encodeSample(newSample(t, f, true))
		if errors.Is(decodeSample(data, reflect.New(t)), errPanicked) != errors.Is(decodeSample(data, newSample(t, f, false)), errPanicked) {
			return true
		}
	}
	return false
}

func decodeSample(data []byte, into reflect.Value) error {
	return try(func() error { return json.Unmarshal(data, into.Interface()) })
}

// encodeSample returns nil if a method fails.
func (c Codec) encodeSample(sample reflect.Value) (data []byte) {
	_ = try(func() (err error) {
		data, err = c.Marshal(sample.Interface())
		return err
	})
	return data
}

var errPanicked = errors.New("the method panicked")

// try turns a panic into an error, because a program's method need not expect a sample.
func try(call func() error) (err error) {
	defer func() {
		if recover() != nil {
			err = errPanicked
		}
	}()
	return call()
}
