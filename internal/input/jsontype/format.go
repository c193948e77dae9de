package jsontype

import (
	"encoding/json"
	"reflect"
	"strings"
	"sync"
	"time"
)

// rejectsTag reports whether a field's tag keeps its struct from being encoded. Whether the option format: is valid depends on the
// type of the field, which the sample of TagOf does not have.
func rejectsTag(f reflect.StructField) bool {
	switch {
	case !TagOf(f).Rejected:
		return false
	case !strings.Contains(f.Tag.Get("json"), ",format:") || !hasFormats():
		return true
	}
	return isSafeToEncode(f.Type) && !encodesZero(f.Type, f.Tag)
}

// hasFormats reports whether the encoder accepts the option format:, as Go 1.26 does with GOEXPERIMENT=jsonv2.
var hasFormats = sync.OnceValue(func() bool { return encodesZero(reflect.TypeFor[[]byte](), `json:",format:hex"`) })

func encodesZero(t reflect.Type, tag reflect.StructTag) bool {
	sample := reflect.StructOf([]reflect.StructField{{Name: "Field", Type: t, Tag: tag}})
	_, err := json.Marshal(reflect.Zero(sample).Interface())
	return err == nil
}

// isSafeToEncode reports whether encoding the zero value of a type calls none of the program's methods.
func isSafeToEncode(t reflect.Type) bool {
	switch {
	case t == reflect.TypeFor[time.Time](), t == reflect.TypeFor[time.Duration]():
		return true
	case hasMethods(t):
		return false
	case t.Kind() == reflect.Array:
		return isSafeToEncode(t.Elem())
	case t.Kind() == reflect.Struct:
		for i := range t.NumField() {
			if !isSafeToEncode(t.Field(i).Type) {
				return false
			}
		}
	}
	return true
}
