package fields

import (
	"bytes"
	"encoding/json"
	"io"
	"reflect"
	"slices"
	"strings"
	"sync"
	"unicode"
)

// This file calls methods that encoding/json does not call, so the program may never have run them
// on such a value. They must not make a call fail, hang or differ from its retry.

// hazards are what the methods within a type can reach.
type hazards struct {
	live     bool // something that a copy shares with the caller, and that can block or be used up
	anyOrder bool // a map, or an interface that may hold one, whose entries come in any order
}

func hazardsOf(t reflect.Type) (h hazards) {
	type place struct {
		t                reflect.Type
		inMethod, shared bool
	}
	seen := map[place]bool{}
	var visit func(place)
	visit = func(p place) {
		p.inMethod = p.inMethod || hasMethod(p.t)
		if seen[p] {
			return
		}
		seen[p] = true
		kind := p.t.Kind()
		h.live = h.live || p.inMethod && (p.shared && isLock(p.t) || isSource(p.t))
		h.anyOrder = h.anyOrder || p.inMethod && (kind == reflect.Map || kind == reflect.Interface)
		switch kind {
		case reflect.Pointer, reflect.Slice, reflect.Map, reflect.Array:
			visit(place{p.t.Elem(), p.inMethod, true})
		case reflect.Struct:
			for i := range p.t.NumField() {
				visit(place{p.t.Field(i).Type, p.inMethod, p.shared})
			}
		}
	}
	visit(place{t: t})
	return h
}

func isLock(t reflect.Type) bool {
	return t == reflect.TypeFor[sync.Mutex]() || t == reflect.TypeFor[sync.RWMutex]()
}

// isSource reports whether t is a reader or a channel, or an interface that may stand for one.
func isSource(t reflect.Type) bool {
	return t.Kind() == reflect.Chan || t.Kind() == reflect.Interface && t.NumMethod() > 0 || t.Implements(reflect.TypeFor[io.Reader]())
}

// copyOf returns a shallow copy of v that has an address, and whose locks are free.
func copyOf(v reflect.Value) reflect.Value {
	c := reflect.New(v.Type()).Elem()
	c.Set(v)
	freeLocks(c)
	return c
}

func freeLocks(v reflect.Value) {
	switch {
	case isLock(v.Type()):
		exposed(v).SetZero()
	case v.Kind() == reflect.Struct:
		for i := range v.NumField() {
			freeLocks(v.Field(i))
		}
	}
}

// exposed returns a field that has an address as if it were exported.
func exposed(f reflect.Value) reflect.Value {
	return reflect.NewAt(f.Type(), f.Addr().UnsafePointer()).Elem()
}

// ownJSON returns the JSON of a pointer to a copy of v, or nil if that cannot be had safely.
func ownJSON(v reflect.Value) []byte {
	if !v.IsValid() || shapeOf(v.Type()).hazards().live {
		return nil
	}
	return encode(copyOf(v).Addr())
}

// steadyJSON is ownJSON in a form that equal values share. It returns nil if two calls differ, as
// they do if a method encrypts.
func steadyJSON(v reflect.Value) []byte {
	first, second := ownJSON(v), ownJSON(v)
	if first != nil && second != nil && shapeOf(v.Type()).hazards().anyOrder {
		first, second = sorted(first), sorted(second)
	}
	if !bytes.Equal(first, second) {
		return nil
	}
	return first
}

// separates reports whether r cannot be part of a name or a number.
func separates(r rune) bool {
	return !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune(".-", r)
}

// sorted returns compact JSON with the items of each container and the words of each string sorted.
func sorted(doc []byte) []byte {
	switch doc[0] {
	case '"':
		var text string
		decode(doc, reflect.ValueOf(&text))
		words := strings.FieldsFunc(text, separates)
		slices.Sort(words)
		return quote(strings.Join(words, " "))
	case '[', '{':
		var all [][]byte
		for name, value := range items(doc) {
			all = append(all, item(name, sorted(value)))
		}
		slices.SortFunc(all, bytes.Compare)
		return withItems(doc, all)
	}
	return doc
}

// item returns a member of an object, or an element if the quoted name is nil.
func item(quoted, value []byte) []byte {
	if quoted == nil {
		return value
	}
	return slices.Concat(quoted, []byte(":"), value)
}

// withItems returns a container with other items.
func withItems(container []byte, all [][]byte) []byte {
	return slices.Concat(container[:1], bytes.Join(all, []byte(",")), container[len(container)-1:])
}

// promoter returns the embedded field whose method encodes the struct v. Reflection cannot tell a
// promoted method from a declared one, so it compares their output.
func (s *shape) promoter(v reflect.Value) (reflect.StructField, bool) {
	for _, f := range s.encoders {
		inner := steadyJSON(fieldOf(v, f.Index))
		if inner == nil {
			continue
		}
		outer := encode(copyOf(v).Addr())
		if outer != nil && shapeOf(f.Type).hazards().anyOrder {
			outer = sorted(outer)
		}
		if bytes.Equal(inner, outer) {
			return f, true
		}
	}
	return reflect.StructField{}, false
}

// beside returns the fields and the embedded encoders that the method of promoter does not see.
func (s *shape) beside(promoter reflect.StructField) ([]member, []reflect.StructField) {
	within := func(f reflect.StructField) bool {
		return len(f.Index) >= len(promoter.Index) && slices.Equal(f.Index[:len(promoter.Index)], promoter.Index)
	}
	fields := slices.DeleteFunc(slices.Clone(s.fields), func(m member) bool { return within(m.StructField) })
	return fields, slices.DeleteFunc(slices.Clone(s.encoders), within)
}

func quote(text string) []byte { return encode(reflect.ValueOf(text)) }

// encode returns nil if a method fails or panics.
func encode(v reflect.Value) (data []byte) {
	try(func() {
		if encoded, err := json.Marshal(v.Interface()); err == nil {
			data = encoded
		}
	})
	return data
}

func decode(data []byte, pointer reflect.Value) (ok bool) {
	try(func() { ok = json.Unmarshal(data, pointer.Interface()) == nil })
	return ok
}

func try(f func()) {
	defer func() { _ = recover() }()
	f()
}
