package fields

import (
	"cmp"
	"encoding"
	"encoding/json"
	"reflect"
	"slices"
	"strings"
	"sync"

	"github.com/idembolt/idem/internal/jsontype"
)

// shape is how encoding/json treats a type. It skips a MarshalJSON or MarshalText with a pointer
// receiver wherever it cannot take the address: in a value that is passed as such, in a map and
// in an interface. Its decoder always calls the counterpart.
type shape struct {
	byValue     bool                  // a value has a method that encodes it
	byPointer   bool                  // a pointer has another one, which the encoder prefers
	readsItself bool                  // a pointer has a method that decodes it
	readsKeys   bool                  // it is a map whose keys decode themselves
	fields      []member              // with those of embedded structs
	encoders    []reflect.StructField // embedded fields that have a method that encodes them

	// These depend on other types, which can form a cycle, so they are computed on first use.
	mayHide  func() bool // JSON can leave out or misread something in it
	hasState func() bool // it holds a field that only a method can show
	hazards  func() hazards
}

// member is a field that has a name in JSON.
type member struct {
	reflect.StructField
	name    string
	tagged  bool
	options []string
	outdone bool // the encoder leaves it out, because another field has its name
	masked  bool // that field is there to drop this one
}

var shapes sync.Map // from reflect.Type to *shape

func shapeOf(t reflect.Type) *shape {
	if known, ok := shapes.Load(t); ok {
		return known.(*shape)
	}
	s := &shape{
		byValue:     methodOf(t) > noMethod,
		byPointer:   methodOf(reflect.PointerTo(t)) > methodOf(t),
		readsItself: readsItself(t),
		readsKeys:   t.Kind() == reflect.Map && readsItself(t.Key()),
		mayHide:     sync.OnceValue(func() bool { return shows(t, mayHide, map[reflect.Type]bool{}) }),
		hasState:    sync.OnceValue(func() bool { return hasState(t) || shows(t, hasPlainState, map[reflect.Type]bool{}) }),
		hazards:     sync.OnceValue(func() hazards { return hazardsOf(t) }),
	}
	if t.Kind() == reflect.Struct {
		s.fields, s.encoders = membersOf(t), encodersOf(t, nil)
	}
	shapes.Store(t, s)
	return s
}

// skips reports whether the encoder skips a method of v.
func (s *shape) skips(v reflect.Value) bool { return s.byPointer && !v.CanAddr() }

// calls reports whether the encoder calls a method of v, instead of looking into it.
func (s *shape) calls(v reflect.Value) bool { return s.byValue || s.byPointer && v.CanAddr() }

// method is a way in which a type encodes itself. The encoder prefers the greater.
type method int

const (
	noMethod method = iota
	textMethod
	jsonMethod
)

func methodOf(t reflect.Type) method {
	if t.NumMethod() == 0 {
		return noMethod
	}
	_, streams := t.MethodByName("MarshalJSONTo") // Go 1.25 lacks the interface
	switch {
	case streams, t.Implements(reflect.TypeFor[json.Marshaler]()):
		return jsonMethod
	case jsontype.IsText(t), t.Implements(reflect.TypeFor[encoding.TextMarshaler]()):
		return textMethod
	}
	return noMethod
}

func hasMethod(t reflect.Type) bool {
	return max(methodOf(t), methodOf(reflect.PointerTo(t))) > noMethod
}

func readsItself(t reflect.Type) bool {
	if t.Name() == "" { // the decoder does not look for the methods of such a field
		return false
	}
	p := reflect.PointerTo(t)
	_, streams := p.MethodByName("UnmarshalJSONFrom")
	return streams || p.Implements(reflect.TypeFor[json.Unmarshaler]()) || p.Implements(reflect.TypeFor[encoding.TextUnmarshaler]())
}

func membersOf(t reflect.Type) []member {
	var all []member
	for _, f := range objectFields(t, nil) {
		name := jsontype.TagOf(f).Name
		options := strings.Split(f.Tag.Get("json"), ",")[1:]
		all = append(all, member{StructField: f, name: cmp.Or(name, f.Name), tagged: name != "", options: options})
	}
	for i := range all {
		for j := range all {
			if i != j && all[i].yieldsTo(&all[j]) {
				all[i].outdone = true
				all[i].masked = all[i].masked || all[j].masks(&all[i])
			}
		}
	}
	return all
}

// yieldsTo applies the encoder's rule: the least nested field gets a name, then the tagged one, and
// neither in a tie.
func (m *member) yieldsTo(other *member) bool {
	depth, otherDepth := len(m.Index), len(other.Index)
	return m.name == other.name && (otherDepth < depth || otherDepth == depth && (other.tagged || !m.tagged))
}

// masks reports whether m is the usual way to drop an embedded field: an outer one of another type
// that can be omitted.
func (m *member) masks(inner *member) bool {
	optional := slices.Contains(m.options, "omitempty") || slices.Contains(m.options, "omitzero")
	return optional && m.Type != inner.Type && len(m.Index) < len(inner.Index)
}

// encodersOf returns the outermost embedded fields that have a method that encodes them.
func encodersOf(t reflect.Type, outer []reflect.Type) (encoders []reflect.StructField) {
	if slices.Contains(outer, t) {
		return nil
	}
	for i := range t.NumField() {
		switch f := t.Field(i); {
		case f.Anonymous && hasMethod(f.Type):
			encoders = append(encoders, f)
		case isFlattened(f):
			encoders = append(encoders, inField(i, encodersOf(structOf(f), append(outer, t)))...)
		}
	}
	return encoders
}

// isFlattened reports whether the encoder writes the fields of f in place of f.
func isFlattened(f reflect.StructField) bool {
	tag := jsontype.TagOf(f)
	return f.Anonymous && structOf(f) != nil && tag.Name == "" && !tag.Omitted
}

// shows reports whether t is such a type, or the encoder can reach one from it.
func shows(t reflect.Type, such func(reflect.Type) bool, seen map[reflect.Type]bool) bool {
	if seen[t] {
		return false
	}
	seen[t] = true
	s := shapeOf(t)
	switch kind := t.Kind(); {
	case such(t):
		return true
	case kind == reflect.Pointer:
		return shows(t.Elem(), such, seen)
	case s.byValue:
		return slices.ContainsFunc(s.encoders, func(f reflect.StructField) bool { return shows(f.Type, such, seen) })
	case kind == reflect.Slice, kind == reflect.Array, kind == reflect.Map:
		return shows(t.Elem(), such, seen)
	}
	return slices.ContainsFunc(s.fields, func(m member) bool { return shows(m.Type, such, seen) })
}

func mayHide(t reflect.Type) bool {
	s := shapeOf(t)
	if len(s.encoders) > 0 && (t.NumField() > 1 || len(s.encoders[0].Index) > 1) {
		return true // something is beside an embedded encoder
	}
	outdone := slices.ContainsFunc(s.fields, func(m member) bool { return m.outdone })
	return t.Kind() == reflect.Interface || s.byPointer || !s.byValue && (s.readsKeys || outdone)
}

// hasState reports whether t is a struct with a field that the encoder does not write.
func hasState(t reflect.Type) bool {
	return t.Kind() == reflect.Struct && slices.ContainsFunc(reflect.VisibleFields(t), func(f reflect.StructField) bool {
		return f.Type.Size() > 0 && (jsontype.TagOf(f).Omitted || !f.IsExported() && (!f.Anonymous || structOf(f) == nil))
	})
}

func hasPlainState(t reflect.Type) bool { return !shapeOf(t).byValue && hasState(t) }
