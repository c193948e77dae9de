package fields

import (
	"encoding/json"
	"iter"
	"reflect"
	"slices"
	"strconv"
	"unicode/utf8"
)

// maxNesting ends a walk through a cycle that the encoder does not enter.
const maxNesting = 1000

// child is a field, an element or an entry that the encoder writes.
type child struct {
	name   string // in JSON, or its index
	value  reflect.Value
	quoted bool // it has the option "string"
}

// hiding follows pointers and interfaces from v. The shape is nil if nothing can be hidden there.
func hiding(v reflect.Value) (reflect.Value, *shape) {
	for v.Kind() == reflect.Pointer || v.Kind() == reflect.Interface {
		v = v.Elem()
	}
	if !v.IsValid() {
		return v, nil
	}
	if s := shapeOf(v.Type()); s.mayHide() {
		return v, s
	}
	return v, nil
}

func mayHideIn(v reflect.Value) bool {
	if v.Kind() == reflect.Interface && isGeneric(v.Interface()) {
		return false
	}
	_, s := hiding(v)
	return s != nil
}

// isGeneric reports whether v is plain data, as json.Unmarshal makes it. That is much faster to
// find out without reflection.
func isGeneric(v any) bool {
	switch v := v.(type) {
	case nil, bool, string, float64, int, int64, json.Number:
		return true
	case []any:
		return !slices.ContainsFunc(v, func(element any) bool { return !isGeneric(element) })
	case map[string]any:
		for _, entry := range v {
			if !isGeneric(entry) {
				return false
			}
		}
		return true
	}
	return false
}

func isScalar(v reflect.Value) bool { return v.Kind() <= reflect.Float64 || v.Kind() == reflect.String }

func isList(v reflect.Value) bool { return v.Kind() == reflect.Slice || v.Kind() == reflect.Array }

// children yields those children of v in which something can be hidden.
func (s *shape) children(v reflect.Value) iter.Seq[child] {
	return func(yield func(child) bool) {
		switch {
		case isList(v):
			for i := range v.Len() {
				if mayHideIn(v.Index(i)) && !yield(child{name: strconv.Itoa(i), value: v.Index(i)}) {
					return
				}
			}
		case v.Kind() == reflect.Map:
			entries(v, yield)
		default:
			for i := range s.fields {
				m := &s.fields[i]
				f := fieldOf(v, m.Index)
				if !m.outdone && mayHideIn(f) && !m.omits(f) && !yield(child{m.name, f, slices.Contains(m.options, "string")}) {
					return
				}
			}
		}
	}
}

// entries is children for a map.
func entries(v reflect.Value, yield func(child) bool) {
	generic := reflect.TypeFor[map[string]any]()
	if v.Type() != generic && !v.CanConvert(generic) {
		for all := v.MapRange(); all.Next(); {
			if value := all.Value(); mayHideIn(value) && !yield(child{name: keyName(all.Key()), value: value}) {
				return
			}
		}
		return
	}
	if v.Type() != generic {
		v = v.Convert(generic)
	}
	for name, boxed := range v.Interface().(map[string]any) { // MapRange would allocate for each entry
		if isGeneric(boxed) || !mayHideIn(reflect.ValueOf(boxed)) {
			continue
		}
		if !utf8.ValidString(name) {
			name = keyName(reflect.ValueOf(name))
		}
		if !yield(child{name: name, value: reflect.ValueOf(boxed)}) {
			return
		}
	}
}

// keyName returns the name that the encoder gives to the key of a map.
func keyName(key reflect.Value) string {
	if key.Type() == reflect.TypeFor[string]() && utf8.ValidString(key.String()) {
		return key.String()
	}
	sample := reflect.MakeMap(reflect.MapOf(key.Type(), reflect.TypeFor[bool]()))
	sample.SetMapIndex(key, reflect.ValueOf(true))
	var names map[string]bool
	decode(encode(sample), reflect.ValueOf(&names))
	for name := range names {
		return name
	}
	return ""
}

// fieldOf returns a field of v with its methods, or the zero Value if an embedded pointer is nil.
func fieldOf(v reflect.Value, index []int) reflect.Value {
	f, err := v.FieldByIndexErr(index)
	switch {
	case err != nil:
		return reflect.Value{}
	case f.CanInterface():
		return f
	case f.CanAddr():
		return exposed(f)
	}
	return reflect.ValueOf(exposed(copyOf(v).FieldByIndex(index)).Interface())
}

// omits reports whether the options of a field leave its value f out.
func (m *member) omits(f reflect.Value) bool {
	return slices.Contains(m.options, "omitempty") && isEmpty(f) || slices.Contains(m.options, "omitzero") && isZero(f)
}

func isEmpty(v reflect.Value) bool {
	if isList(v) || v.Kind() == reflect.Map {
		return v.Len() == 0
	}
	return v.Kind() != reflect.Struct && v.IsZero()
}

func isZero(v reflect.Value) (zero bool) {
	type zeroer interface{ IsZero() bool }
	zero = v.IsZero()
	for _, receiver := range []reflect.Value{v, copyOf(v).Addr()} {
		if own, ok := receiver.Interface().(zeroer); ok {
			try(func() { zero = own.IsZero() })
			break
		}
	}
	return zero
}
