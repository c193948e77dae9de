package fields

import (
	"cmp"
	"encoding/json"
	"reflect"
	"slices"
	"strings"

	"github.com/idembolt/idem/internal/input/jsontype"
)

// MayHave reports whether the JSON encoding of a value of type t can have a field at path.
func MayHave(t reflect.Type, path string) bool { return asEncoded.mayHave(t, path) }

// Declares reports whether the fields and tags of t spell path, even if the encoder does not use them.
func Declares(t reflect.Type, path string) bool { return asDeclared.mayHave(t, path) }

// Confirms reports whether the struct types in t spell all of path, which therefore has no typo.
func Confirms(t reflect.Type, path string) bool { return asConfirmed.mayHave(t, path) }

// reading is how the names of a type's fields are determined.
type reading int

const (
	asEncoded reading = iota
	asDeclared
	asConfirmed // asEncoded, without the names that only a value can show
)

func (r reading) tagOf(f reflect.StructField) jsontype.Tag {
	if r != asDeclared {
		return jsontype.TagOf(f)
	}
	name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
	return jsontype.Tag{Name: name}
}

func (r reading) mayHave(t reflect.Type, path string) bool {
	if path == "" {
		return true
	}
	guesses := r != asConfirmed
	if reflect.PointerTo(t).Implements(reflect.TypeFor[json.Marshaler]()) || r.mayHaveHidden(t, path) {
		return guesses
	}
	if r != asDeclared && jsontype.IsText(t) {
		return false
	}
	switch t.Kind() {
	case reflect.Pointer:
		return r.mayHave(t.Elem(), path)
	case reflect.Slice, reflect.Array:
		if hasIndex(path) {
			_, path, _ = strings.Cut(path, ".")
		}
		if t.Elem() == t {
			return guesses
		}
		return r.mayHave(t.Elem(), path)
	case reflect.Struct:
		return r.structMayHave(t, path, nil)
	default:
		return guesses && (t.Kind() == reflect.Map || t.Kind() == reflect.Interface)
	}
}

// mayHaveHidden reports whether path starts with an exported field that JSON hides. A call that names
// it must still replay its records. An unexported field counts too if it is only declared.
func (r reading) mayHaveHidden(t reflect.Type, path string) bool {
	place := jsontype.Place{Type: t}
	if t.Kind() == reflect.Pointer {
		place = jsontype.Place{Type: t.Elem(), Addressable: true}
	}
	return slices.ContainsFunc(jsontype.ShapeOf(place).Losses, func(l jsontype.Loss) bool {
		_, _, exact := below(path, l.Field)
		return exact && (l.Hashed || r == asDeclared)
	})
}

// structMayHave is mayHave for a struct. outer lists the structs that embed it through a tag, which can form a cycle.
func (r reading) structMayHave(t reflect.Type, path string, outer []reflect.Type) bool {
	if slices.Contains(outer, t) {
		return false
	}
	return slices.ContainsFunc(reflect.VisibleFields(t), func(f reflect.StructField) bool {
		tag := r.tagOf(f)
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
				return r.structMayHave(inner, path, append(outer, t))
			case inner.Kind() == reflect.Map, inner == reflect.TypeFor[json.RawMessage]():
				return r != asConfirmed
			}
		}
		rest, _, exact := below(path, cmp.Or(tag.Name, f.Name))
		named := f.IsExported()
		if f.Anonymous {
			named = tag.Name != "" || named && f.Type.Kind() != reflect.Struct && f.Type.Kind() != reflect.Pointer
		}
		return exact && named && r.mayHave(f.Type, rest)
	})
}
