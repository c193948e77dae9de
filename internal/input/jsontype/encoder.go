package jsontype

import (
	"encoding"
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"strings"
	"sync"
)

// The rules in this file depend on the version of Go and on GOEXPERIMENT, so it learns them by encoding samples.

// Tag is what a field's tag means to encoding/json.
type Tag struct {
	Name     string // empty if the tag gives no name, or one that the encoder ignores
	Omitted  bool   // the field is never encoded
	Embeds   bool   // the fields of a struct or map take the place of this field
	Rejected bool   // a struct with this field cannot be encoded

	omitEmpty, omitZero, quoted bool
}

var tags sync.Map // from reflect.StructTag to Tag

// TagOf returns the meaning of a field's tag.
func TagOf(f reflect.StructField) Tag {
	if tag, plain := plainTag(f.Tag); plain {
		return tag
	}
	cached, _ := tags.Load(f.Tag)
	tag, ok := cached.(Tag)
	if !ok {
		tag = tryTag(f.Tag)
		tags.Store(f.Tag, tag)
	}
	return tag
}

// plainTag returns the meaning of a tag that every encoder reads alike. Such a tag needs no trial,
// which costs as much as encoding a new type.
func plainTag(tag reflect.StructTag) (_ Tag, plain bool) {
	const nameCharacters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_"
	text := tag.Get("json")
	rest := strings.TrimLeft(text, nameCharacters)
	switch rest {
	case "", ",omitempty", ",omitzero":
		return Tag{Name: strings.TrimSuffix(text, rest), omitEmpty: rest == ",omitempty", omitZero: rest == ",omitzero"}, true
	}
	return Tag{}, false
}

func tryTag(tag reflect.StructTag) Tag {
	type content struct{ Inner bool }
	goName := strings.Repeat("X", len(tag)+1) // longer than any name in the tag
	encoded, err := encodeField(goName, tag, content{true})
	switch {
	case err != nil:
		name, _, _ := strings.Cut(tag.Get("json"), ",")
		return Tag{Name: name, Rejected: true}
	case string(encoded["Inner"]) == "true":
		return Tag{Embeds: true}
	case len(encoded) == 0:
		return Tag{Omitted: true}
	}
	name := slices.Collect(maps.Keys(encoded))[0]
	written := func(members map[string]json.RawMessage, _ error) string { return string(members[name]) }
	meaning := Tag{
		omitEmpty: written(encodeField(goName, tag, []int{})) == "",
		omitZero:  written(encodeField(goName, tag, content{})) == "",
		quoted:    written(encodeField(goName, tag, 1)) == `"1"`,
	}
	if name != goName {
		meaning.Name = name
	}
	return meaning
}

// encodeField returns the members of the JSON of a struct that has one field.
func encodeField[T any](goName string, tag reflect.StructTag, content T) (members map[string]json.RawMessage, _ error) {
	sample := reflect.New(reflect.StructOf([]reflect.StructField{{Name: goName, Type: reflect.TypeFor[T](), Tag: tag}}))
	sample.Elem().Field(0).Set(reflect.ValueOf(content))
	data, err := json.Marshal(sample.Interface())
	if err == nil {
		err = json.Unmarshal(data, &members)
	}
	return members, err
}

// IsText reports whether a method of the type encodes its values as strings.
func IsText(t reflect.Type) bool {
	if t.Kind() == reflect.Interface || t.Implements(reflect.TypeFor[json.Marshaler]()) {
		return false
	}
	return t.Implements(reflect.TypeFor[encoding.TextMarshaler]()) ||
		t.Implements(reflect.TypeFor[encoding.TextAppender]()) && callsAppendText()
}

var callsAppendText = sync.OnceValue(func() bool {
	data, err := json.Marshal(appender(0))
	return err == nil && string(data) == `""`
})

type appender int

func (appender) AppendText(b []byte) ([]byte, error) { return b, nil }

// unquotesForMethods reports whether the decoder applies the option "string" before it calls a
// field's method, as it does with GOEXPERIMENT=nojsonv2.
var unquotesForMethods = sync.OnceValue(func() bool {
	var sample struct {
		Field textLength `json:",string"`
	}
	err := json.Unmarshal([]byte(`{"Field":"1"}`), &sample)
	return err == nil && sample.Field == 1
})

// decodesUnnamed reports whether the decoder calls the method of a struct without a name, which it does
// not with GOEXPERIMENT=nojsonv2.
var decodesUnnamed = sync.OnceValue(func() bool {
	var sample []struct{ textLength }
	return json.Unmarshal([]byte(`[1]`), &sample) == nil
})

type textLength int

func (n *textLength) UnmarshalJSON(data []byte) error {
	*n = textLength(len(data))
	return nil
}
