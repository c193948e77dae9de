package jsontype

import (
	"encoding"
	"fmt"
	"reflect"
	"strings"
	"unicode/utf8"
)

// The rules in this file list the shapes whose encoding this package knows, and return an error for
// every other. shape.go then finds what a known shape leaves out. Both must agree with
// encoding/json.

// nameTheField is the advice for an embedded field whose method stands in for that of its struct.
const nameTheField = "give that field a name in Go, because a JSON tag leaves it embedded"

// acceptMethods accepts an input with any methods. The methods of a stored value must be able to read
// what was written.
func acceptMethods(p Place) error {
	t := p.Type
	switch {
	case !p.Stored:
	case Current.borrowsDecoder(t):
		return fmt.Errorf("%s would be decoded by the method of an embedded field alone: %s", t, nameTheField)
	case t.Name() == "" && Current.hasDecoder(t) && Current.encodesItself(t) && !decodesUnnamed():
		return fmt.Errorf("%s would be encoded by a method but decoded without it: give the type a name", t)
	case t.Kind() == reflect.Struct && Current.hasDecoder(t) && decodesThroughNil(t):
		return fmt.Errorf("%s would be decoded by the method of an embedded pointer that is nil: embed it by value", t)
	case Current.hasDecoder(t) && !Current.encodesItself(t) && t.Kind() == reflect.Struct:
		for _, f := range Current.written(t) {
			switch {
			case !f.Anonymous || !Current.hasDecoder(pointee(f.Type)) || readsBack(t):
			case readsNothing(t, f.Type):
				return fmt.Errorf("%s %w, and the method is that of the embedded %s: %s", t, ErrGarbled, f.Type, nameTheField)
			default:
				return fmt.Errorf("%s would be decoded by the method of the embedded %s: %s", t, f.Type, nameTheField)
			}
		}
	case Current.encodesItself(t) && !Go126.encodesItself(t) && !Current.hasDecoder(t):
		return fmt.Errorf("%s encodes itself, and nothing decodes it: give it an UnmarshalText or UnmarshalJSON method", t)
	}
	return nil
}

// acceptKey accepts a map whose keys are strings, integers, or of a concrete type that a method writes whole as text.
// The decoder always calls UnmarshalText, but the encoder does not call MarshalText through a
// pointer. Nor does it for a string, which CheckKeys judges by its value.
func acceptKey(p Place) error {
	key := p.Type.Key()
	decodes := p.Stored && implements[encoding.TextUnmarshaler](reflect.PointerTo(key))
	switch {
	case key.Kind() == reflect.String:
	case decodes && writesText(reflect.PointerTo(key)) && !writesText(key):
		return fmt.Errorf("the key %s %w: give its MarshalText a value receiver, or use string keys", key, ErrGarbled)
	case key.Kind() == reflect.Interface, !isKey(key) && !writesText(key):
		return fmt.Errorf("different keys of %s can have the same name in JSON: use strings or integers as keys", p.Type)
	case pointee(key).Kind() == reflect.Struct:
		for _, l := range ShapeOf(Place{Type: pointee(key), Addressable: key.Kind() == reflect.Pointer, Codec: p.Codec}).Losses {
			if l.Err != nil && l.Field != "" {
				return fmt.Errorf("the key %s: %w", key, l.Err)
			}
		}
	}
	return nil
}

func writesText(t reflect.Type) bool {
	return implements[encoding.TextMarshaler](t) || implements[encoding.TextAppender](t) && callsAppendText()
}

// acceptField accepts a field that has a JSON name if it is exported, or is a struct on which the
// encoder need not call a method. A name that the encoder cuts must end at an ASCII character, because
// any other place depends on the version of Unicode.
func acceptField(p Place, f Field) error {
	written, _, _ := strings.Cut(f.Tag.Get("json"), ",")
	cut, _ := utf8.DecodeRuneInString(strings.TrimPrefix(written, f.tag.Name))
	switch {
	case f.tag.Rejected:
		return fmt.Errorf("%s: this version of Go rejects the tag %#q: remove the unsupported option", f, f.Tag)
	case f.tag.Embeds:
		return embedsNoStruct(f)
	case f.tag.Name != "" && f.tag.Name != written && cut >= utf8.RuneSelf:
		return fmt.Errorf("the encoder cuts the name in the tag of %s: write %q, or remove the name if Go 1.26 stored it", f, f.tag.Name)
	case p.Codec == Current && f.needsExport():
		return fmt.Errorf("%s is left out, because the encoder cannot call its methods: give that field an exported name", f)
	}
	return acceptEmbedding(p, f)
}

// embedsNoStruct is the error for a field that has the option embed, which moves its members in JSON.
func embedsNoStruct(f Field) error {
	return fmt.Errorf("%s has the option embed, but is not a struct: remove the option if the type has no records yet. "+
		"Otherwise only WithLossyJSON keeps them, because without embed old inputs mismatch, and stored results and rows silently lose that field", f)
}

// needsExport reports whether f is an unexported struct with a method that encoding/json would call.
func (f Field) needsExport() bool {
	t := pointee(f.Type)
	return !f.IsExported() &&
		(Current.encodesItself(t) || Current.hasDecoder(t) || f.tag.omitZero && implements[zeroer](reflect.PointerTo(t)))
}

// acceptEmbedding accepts a field that is not a pointer. A pointer that is embedded must have no
// type name, and the decoder must be able to set it.
func acceptEmbedding(p Place, f Field) error {
	switch {
	case f.Type.Kind() != reflect.Pointer:
	case f.tag.Embeds && f.Type.Name() != "":
		return embedsNoStruct(f)
	case p.Stored && !f.IsExported() && len(Current.written(f.Type.Elem())) > 0 && !Current.decodesItself(p.Type):
		return fmt.Errorf("the decoder cannot set the embedded pointer %s: export its type, or embed it by value", f)
	}
	return nil
}
