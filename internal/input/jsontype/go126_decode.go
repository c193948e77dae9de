package jsontype

import (
	"bytes"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"
)

// decodeEither is decode for a type that the codecs treat differently. It descends to the structs
// that differ, and leaves everything else to encoding/json.
func decodeEither(data []byte, v reflect.Value) error {
	t := v.Type()
	switch kind := t.Kind(); {
	case kind == reflect.Struct && !v.CanInterface():
		return decodeFields(data, v)
	case !v.CanSet():
		return fmt.Errorf("cannot set an embedded pointer to the unexported %s", t.Elem())
	case Go126.decodesItself(t), string(bytes.TrimSpace(data)) == "null":
	case kind == reflect.Struct && Current.decodesItself(t): // only Current has the method
		if err := decodeCurrent(data, v, Stored(t)); err == nil || !bytes.HasPrefix(data, []byte("{")) {
			return err
		}
		v.SetZero()
		return decodeFields(data, v)
	case Current.decodesItself(t):
	case kind == reflect.Struct:
		return decodeFields(data, v)
	case kind == reflect.Pointer:
		v.Set(reflect.New(t.Elem()))
		return decode(data, v.Elem())
	case kind == reflect.Slice, kind == reflect.Array:
		return decodeElements(data, v)
	case kind == reflect.Map:
		return decodeEntries(data, v)
	}
	return decodeCurrent(data, v, Stored(t))
}

func decodeElements(data []byte, v reflect.Value) error {
	var elements []json.RawMessage
	if err := json.Unmarshal(data, &elements); err != nil {
		return err
	}
	if v.Kind() == reflect.Slice {
		v.Set(reflect.MakeSlice(v.Type(), len(elements), len(elements)))
	}
	for i := range min(len(elements), v.Len()) {
		if err := decode(elements[i], v.Index(i)); err != nil {
			return err
		}
	}
	return nil
}

func decodeEntries(data []byte, v reflect.Value) error {
	members := reflect.New(reflect.MapOf(v.Type().Key(), reflect.TypeFor[json.RawMessage]()))
	if err := json.Unmarshal(data, members.Interface()); err != nil {
		return err
	}
	v.Set(reflect.MakeMap(v.Type()))
	for key, member := range members.Elem().Seq2() {
		entry := reflect.New(v.Type().Elem()).Elem()
		if err := decode(member.Bytes(), entry); err != nil {
			return err
		}
		v.SetMapIndex(key, entry)
	}
	return nil
}

// decodeFields uses the names of Go126 if the object has one that Current does not write.
func decodeFields(data []byte, v reflect.Value) error {
	var members map[string]json.RawMessage
	if err := json.Unmarshal(data, &members); err != nil {
		return err
	}
	fields, former := Current.written(v.Type()), Go126.written(v.Type())
	isCurrent := func(name string) bool {
		return slices.ContainsFunc(fields, func(f Field) bool { return f.JSONName == name && !f.tag.Embeds })
	}
	switch {
	case slices.ContainsFunc(former, func(f Field) bool { return members[f.JSONName] != nil && !isCurrent(f.JSONName) }):
		fields = former
	case v.CanInterface() && slices.ContainsFunc(fields, func(f Field) bool { return f.tag.Embeds }):
		return decodeCurrent(data, v, Stored(v.Type())) // an embedded map takes the unknown names
	}
	for _, f := range fields {
		if member := memberFor(f, members, fields); member != nil {
			if err := decodeField(member, f, v); err != nil {
				return fmt.Errorf("%s: %w", f, err)
			}
		}
	}
	return nil
}

// memberFor returns the member with the name of f, or else a member of no field that has it in another case.
func memberFor(f Field, members map[string]json.RawMessage, fields []Field) json.RawMessage {
	if member, ok := members[f.JSONName]; ok {
		return member
	}
	for name, member := range members {
		if strings.EqualFold(name, f.JSONName) && !slices.ContainsFunc(fields, func(f Field) bool { return f.JSONName == name }) {
			return member
		}
	}
	return nil
}

// decodeField sets a field of the struct v, and the embedded pointers that lead to it.
func decodeField(data []byte, f Field, v reflect.Value) error {
	for _, i := range f.Index {
		if v.Kind() == reflect.Pointer && v.IsNil() {
			if !v.CanSet() {
				return fmt.Errorf("cannot set an embedded pointer to the unexported %s", v.Type().Elem())
			}
			v.Set(reflect.New(v.Type().Elem()))
		}
		v = reflect.Indirect(v).Field(i)
	}
	if !f.isQuoted() || !bytes.HasPrefix(data, []byte(`"`)) {
		return decode(data, v)
	}
	if Current.hasDecoder(pointee(f.Type)) && decode(data, v) == nil { // only Go126 removed the quotes for a method
		return nil
	}
	v.SetZero()
	var unquoted string
	if err := json.Unmarshal(data, &unquoted); err != nil {
		return err
	}
	err := decode([]byte(unquoted), v)
	if err != nil && !Go126.tagOf(f.StructField).quoted { // Go126 ignored a misspelled option
		return decode(data, v)
	}
	return err
}
