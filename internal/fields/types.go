package fields

import (
	"cmp"
	"encoding/json"
	"reflect"
	"slices"
	"strings"

	"github.com/idembolt/idem/internal/jsontype"
)

// MayHave reports whether the JSON encoding of a value of type t can have a field at path.
func MayHave(t reflect.Type, path string) bool {
	if path == "" || reflect.PointerTo(t).Implements(reflect.TypeFor[json.Marshaler]()) {
		return true
	}
	if jsontype.IsText(t) {
		return false
	}
	switch t.Kind() {
	case reflect.Pointer:
		return MayHave(t.Elem(), path)
	case reflect.Slice, reflect.Array:
		if hasIndex(path) {
			_, path, _ = strings.Cut(path, ".")
		}
		return t.Elem() == t || MayHave(t.Elem(), path)
	case reflect.Struct:
		return structMayHave(t, path, nil)
	default:
		return t.Kind() == reflect.Map || t.Kind() == reflect.Interface
	}
}

// structMayHave is MayHave for a struct. outer lists the structs that embed it through a tag, which can form a cycle.
func structMayHave(t reflect.Type, path string, outer []reflect.Type) bool {
	if slices.Contains(outer, t) {
		return false
	}
	return slices.ContainsFunc(reflect.VisibleFields(t), func(f reflect.StructField) bool {
		tag := jsontype.TagOf(f)
		if tag.Omitted {
			return false
		}
		if tag.Embeds && f.IsExported() {
			inner := f.Type
			if inner.Kind() == reflect.Pointer {
				inner = inner.Elem()
			}
			switch {
			case inner.Kind() == reflect.Struct:
				return structMayHave(inner, path, append(outer, t))
			case inner.Kind() == reflect.Map, inner == reflect.TypeFor[json.RawMessage]():
				return true
			}
		}
		rest, _, exact := below(path, cmp.Or(tag.Name, f.Name))
		named := f.IsExported()
		if f.Anonymous {
			named = tag.Name != "" || named && f.Type.Kind() != reflect.Struct && f.Type.Kind() != reflect.Pointer
		}
		return exact && named && MayHave(f.Type, rest)
	})
}
