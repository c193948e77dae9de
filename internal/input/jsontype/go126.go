package jsontype

import (
	"encoding"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/idembolt/idem/internal/input/runes"
)

// Codec is a version of the rules of encoding/json.
type Codec uint8

const (
	// Current is the package that the program is built with. It writes every new record.
	Current Codec = iota
	// Go126 is that of Go 1.26 and earlier, whose records remain. Its rules are a stored format.
	Go126
)

func (c Codec) tagOf(f reflect.StructField) Tag {
	if c == Current {
		return TagOf(f)
	}
	text := f.Tag.Get("json")
	words := strings.Split(text, ",")
	has := func(option string) bool { return slices.Contains(words[1:], option) }
	tag := Tag{Omitted: text == "-", omitEmpty: has("omitempty"), omitZero: has("omitzero")}
	tag.quoted = has("string") && (f.Type.Kind() != reflect.Pointer || f.Type.Name() == "")
	invalid := func(r rune) bool {
		return !strings.ContainsRune("!#$%&()*+-./:;<=>?@[]^_{|}~ ", r) && !runes.Unicode15.IsLetter(r) && !runes.Unicode15.IsDigit(r)
	}
	if !strings.ContainsFunc(words[0], invalid) {
		tag.Name = words[0]
	}
	return tag
}

// changeIn returns Summary.Changed for a place, without its children.
func changeIn(p Place) error {
	switch t := p.Type; {
	case p.Codec != Current, t.Kind() == reflect.Pointer:
		return nil
	case p.Stored && t.Kind() == reflect.Struct && !Go126.decodesItself(t) && Current.hasDecoder(t) && embedsCodec(t):
		return fmt.Errorf("give the embedded field of %s a name", t)
	case !p.Stored && t.Kind() == reflect.Interface && implements[encoding.TextMarshaler](t) && !implements[json.Marshaler](t):
		return fmt.Errorf("replace the field of type %s by its text", t)
	case !p.Stored && callsOtherMethod(t):
		return fmt.Errorf("remove the method AppendText or MarshalJSONTo from %s, or from the type that it embeds", t)
	case !p.Stored && t.Kind() == reflect.Map && callsOtherMethod(pointee(t.Key())):
		return fmt.Errorf("use string keys in %s", t)
	case t.Kind() != reflect.Struct:
		return nil
	case p.Stored && Go126.decodesItself(t), !p.Stored && Go126.methodOf(t) > noMethod:
		return nil
	}
	return changeInFields(p)
}

// callsOtherMethod reports whether the codecs may encode t with different methods. The methods that
// one type declares must agree, and only a later program can have declared MarshalJSONTo.
func callsOtherMethod(t reflect.Type) bool {
	p := reflect.PointerTo(t)
	if encodesToStream(p) {
		return embedsCodec(t)
	}
	return !implements[json.Marshaler](t) && implements[encoding.TextAppender](p) && callsAppendText() &&
		(Go126.methodOf(t) != Current.methodOf(t) || !Go126.encodesItself(t) || embedsCodec(t))
}

// embedsCodec reports whether t is a struct that may have an embedded field's JSON or text method.
func embedsCodec(t reflect.Type) bool {
	return t.Kind() == reflect.Struct && slices.ContainsFunc(slices.Collect(t.Fields()), func(f reflect.StructField) bool {
		return f.Anonymous && (Current.encodesItself(pointee(f.Type)) || Current.hasDecoder(pointee(f.Type)))
	})
}

// changeInFields is changeIn for a struct that is written field by field.
func changeInFields(p Place) error {
	for _, f := range Current.fieldsOf(p.Type, nil) {
		t := pointee(f.Type)
		switch {
		case f.role == unexported:
		case f.tag != Go126.tagOf(f.StructField):
			return fmt.Errorf("remove from the tag of %s the name or option that Go 1.26 ignored", f)
		case f.role == named && f.needsExport():
			return fmt.Errorf("give %s an exported name", f)
		case !f.isQuoted(), Current.encodesItself(t), t == reflect.TypeFor[json.Number]():
		case p.Stored && Current.hasDecoder(t), !p.Stored && t.Kind() == reflect.String:
			return fmt.Errorf("remove the option string from %s", f)
		}
	}
	return nil
}
