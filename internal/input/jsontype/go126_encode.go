package jsontype

import (
	"encoding"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"unicode/utf8"
)

// Marshal encodes a value. For Go126, the order of an object's members and the spelling of its
// escapes are those of Current, which a fingerprint ignores.
func (c Codec) Marshal(value any) ([]byte, error) {
	if c == Current {
		return json.Marshal(value)
	}
	return encodeFormer(reflect.ValueOf(value), maxDepth)
}

// maxDepth ends a cycle through fields that only Go126 follows. It exceeds the depth of any input.
const maxDepth = 1000

// encodeFormer descends to the values that the codecs treat differently, and there chooses the
// method or the names of Go126. It leaves everything else to encoding/json.
func encodeFormer(v reflect.Value, depth int) (json.RawMessage, error) {
	if !v.IsValid() {
		return json.Marshal(nil)
	}
	t, self := v.Type(), v
	if v.CanAddr() && t.Kind() != reflect.Interface && t.Kind() != reflect.Pointer {
		self = v.Addr()
	}
	sum, method := ShapeOf(Place{Type: t, Addressable: v.CanAddr()}).Summary(), Go126.methodOf(self.Type())
	switch kind := t.Kind(); {
	case depth == 0:
		return nil, errors.New("the value is nested too deeply")
	case !v.CanInterface() && kind == reflect.Struct:
		return encodeFormerFields(v, depth-1)
	case (kind == reflect.Pointer || kind == reflect.Interface) && v.IsNil():
		return json.Marshal(nil)
	case kind == reflect.Pointer:
		return encodeFormer(v.Elem(), depth-1)
	case sum.Changed == nil && !sum.Open:
		return json.Marshal(self.Interface())
	case method == jsonMethod:
		return json.Marshal(struct{ json.Marshaler }{self.Interface().(json.Marshaler)})
	case method == textMethod:
		return json.Marshal(struct{ encoding.TextMarshaler }{self.Interface().(encoding.TextMarshaler)})
	}
	return encodeFormerKind(v, depth-1)
}

// encodeFormerKind is encodeFormer for a value whose methods are not called.
func encodeFormerKind(v reflect.Value, depth int) (_ json.RawMessage, err error) {
	switch kind := v.Kind(); {
	case kind == reflect.Interface:
		return encodeFormer(v.Elem(), depth)
	case kind == reflect.Struct:
		return encodeFormerFields(v, depth)
	case (kind == reflect.Slice || kind == reflect.Map) && v.IsNil():
		return json.Marshal(nil)
	case kind == reflect.Map:
		return encodeFormerEntries(v, depth)
	case kind == reflect.Slice && v.Type().Elem().Kind() == reflect.Uint8 && !Go126.encodesItself(v.Type().Elem()):
		return json.Marshal(v.Bytes())
	case kind == reflect.Slice, kind == reflect.Array:
		elements := make([]json.RawMessage, v.Len())
		for i := range elements {
			if elements[i], err = encodeFormer(v.Index(i), depth); err != nil {
				return nil, err
			}
		}
		return json.Marshal(elements)
	}
	return json.Marshal(withoutMethods(v))
}

// withoutMethods returns a boolean, a number or a string as a value of a predeclared type.
func withoutMethods(v reflect.Value) any {
	switch {
	case v.Kind() == reflect.Bool:
		return v.Bool()
	case v.Kind() == reflect.String:
		return v.String()
	case v.Kind() == reflect.Float32:
		return float32(v.Float())
	case v.CanFloat():
		return v.Float()
	case v.CanInt():
		return v.Int()
	case v.CanUint():
		return v.Uint()
	}
	return v.Interface()
}

func encodeFormerEntries(v reflect.Value, depth int) (_ json.RawMessage, err error) {
	if !isKey(v.Type().Key()) {
		return nil, fmt.Errorf("the keys of %s are not strings", v.Type())
	}
	members := make(map[string]json.RawMessage, v.Len())
	for key, entry := range v.Seq2() {
		var name []byte
		switch own, isText := reflect.TypeAssert[encoding.TextMarshaler](key); {
		case key.Kind() == reflect.Pointer && key.IsNil():
		case key.Kind() == reflect.String || !isText:
			name = fmt.Append(nil, withoutMethods(key))
		default:
			if name, err = own.MarshalText(); err != nil {
				return nil, err
			}
		}
		if members[string(name)], err = encodeFormer(entry, depth); err != nil {
			return nil, err
		}
	}
	return json.Marshal(members)
}

func encodeFormerFields(v reflect.Value, depth int) (json.RawMessage, error) {
	members := map[string]json.RawMessage{}
	for _, f := range Go126.written(v.Type()) {
		value := f.In(v)
		if !value.IsValid() || f.tag.omitEmpty && isEmpty(value) {
			continue
		}
		data, err := encodeFormer(value, depth)
		if content := reflect.Indirect(value); err == nil && f.isQuoted() && content.IsValid() && !callsFormerMethod(content) {
			data, err = quoteFormer(content, data)
		}
		if err != nil {
			return nil, err
		}
		members[f.JSONName] = data
	}
	return json.Marshal(members)
}

func callsFormerMethod(v reflect.Value) bool {
	return Go126.methodOf(v.Type()) > noMethod || v.CanAddr() && Go126.encodesItself(v.Type())
}

// isEmpty is the test of the option omitempty.
func isEmpty(v reflect.Value) bool {
	switch v.Kind() {
	case reflect.Array, reflect.Map, reflect.Slice:
		return v.Len() == 0
	case reflect.Struct:
		return false
	}
	return v.IsZero()
}

// quoteFormer applies the option string to the encoding of v. That makes the escapes of a string
// count, and Go126 wrote one for each byte that is not UTF-8.
func quoteFormer(v reflect.Value, data []byte) ([]byte, error) {
	if v.Kind() != reflect.String || utf8.ValidString(v.String()) {
		return json.Marshal(string(data))
	}
	var inner strings.Builder
	for i, r := range v.String() {
		quoted, _ := json.Marshal(string(r)) // a string always has an encoding
		if !strings.HasPrefix(v.String()[i:], string(r)) {
			quoted = []byte(`"\ufffd"`)
		}
		inner.Write(quoted[1 : len(quoted)-1])
	}
	return json.Marshal(`"` + inner.String() + `"`)
}
