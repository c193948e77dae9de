package jsontype

import (
	"encoding"
	"encoding/json"
	"reflect"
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
}

var tags sync.Map // from reflect.StructTag to Tag

// TagOf returns the meaning of a field's tag.
func TagOf(f reflect.StructField) Tag {
	name, plain := plainName(f.Tag)
	if plain {
		return Tag{Name: name}
	}
	cached, _ := tags.Load(f.Tag)
	tag, ok := cached.(Tag)
	if !ok {
		tag = tryTag(f.Tag)
		tags.Store(f.Tag, tag)
	}
	return tag
}

// plainName returns the name in a tag that every encoder reads alike. Such a tag needs no trial,
// which costs as much as encoding a new type.
func plainName(tag reflect.StructTag) (name string, plain bool) {
	const nameCharacters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_"
	text := tag.Get("json")
	rest := strings.TrimLeft(text, nameCharacters)
	switch rest {
	case "", ",omitempty", ",omitzero":
		return strings.TrimSuffix(text, rest), true
	}
	return "", false
}

func tryTag(tag reflect.StructTag) Tag {
	content := reflect.ValueOf(struct{ Inner bool }{true})
	goName := strings.Repeat("X", len(tag)+1) // longer than any name in the tag
	sample := reflect.New(reflect.StructOf([]reflect.StructField{{Name: goName, Type: content.Type(), Tag: tag}}))
	sample.Elem().Field(0).Set(content)

	var encoded map[string]json.RawMessage
	data, err := json.Marshal(sample.Interface())
	if err == nil {
		err = json.Unmarshal(data, &encoded)
	}
	if err != nil {
		name, _, _ := strings.Cut(tag.Get("json"), ",")
		return Tag{Name: name, Rejected: true}
	}
	if string(encoded["Inner"]) == "true" {
		return Tag{Embeds: true}
	}
	for name := range encoded {
		if name != goName {
			return Tag{Name: name}
		}
	}
	return Tag{Omitted: len(encoded) == 0}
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

// callsMethodOfStringKey reports whether the encoder calls the MarshalText of a key that is a string.
var callsMethodOfStringKey = sync.OnceValue(func() bool {
	data, err := json.Marshal(map[emptyText]int{"key": 0})
	return err == nil && string(data) == `{"":0}`
})

type emptyText string

func (emptyText) MarshalText() ([]byte, error) { return []byte{}, nil }

// unquotesForMethods reports whether the decoder applies the option "string" before it calls a
// field's method, as it does with GOEXPERIMENT=nojsonv2.
var unquotesForMethods = sync.OnceValue(func() bool {
	var sample struct {
		Field textLength `json:",string"`
	}
	err := json.Unmarshal([]byte(`{"Field":"1"}`), &sample)
	return err == nil && sample.Field == 1
})

type textLength int

func (n *textLength) UnmarshalJSON(data []byte) error {
	*n = textLength(len(data))
	return nil
}
