package fields

import (
	"cmp"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"unicode/utf8"

	"github.com/idembolt/idem/internal/input/jsontype"
)

// Omissions is what the JSON of a value leaves out of the chosen fields.
type Omissions struct {
	// Lost names a field that is left out, and the smallest change. It is nil if there is none.
	Lost error
	// Invalid has the path and the bytes of each string that is not UTF-8, in a stored format: see
	// docs/format.md.
	Invalid []string
	// Hashed lists the top-level fields in which a fingerprint with hidden values has such values.
	// HashedAll stands for every field.
	Hashed    []string
	HashedAll bool
	// MayBeHashed reports that this is so for some value of the same type.
	MayBeHashed bool
	// Changed is jsontype.Summary.Changed for the value, including those in its interfaces.
	Changed error
}

// inspect returns the omissions of a value that the codec has encoded, and follows only what that
// has followed. It looks at strings only if withStrings is set.
func (c Choice) inspect(codec jsontype.Codec, value any, withStrings bool) Omissions {
	if !withStrings && isGeneric(value) {
		return Omissions{}
	}
	in := inspection{codec: codec, withStrings: withStrings}
	in.visit(reflect.ValueOf(value), c, position{isRoot: true})
	slices.Sort(in.Invalid)
	return in.Omissions
}

// Inspect is inspect for an input. One whose tags omit every field is lost too, because all of
// its values would match.
func (c Choice) Inspect(codec jsontype.Codec, input any, withStrings bool) Omissions {
	o := c.inspect(codec, input, withStrings)
	if v := reflect.Indirect(reflect.ValueOf(input)); o.Lost == nil && v.Kind() == reflect.Struct && shapeOf(codec, v).Blank {
		o.Lost = fmt.Errorf("every field of %s has the tag `json:\"-\"`: pass the values that identify the request, or nil", v.Type())
	}
	return o
}

func shapeOf(codec jsontype.Codec, v reflect.Value) *jsontype.Shape {
	return jsontype.ShapeOf(jsontype.Place{Type: v.Type(), Addressable: v.CanAddr(), Codec: codec})
}

// Marshal encodes a result or a row. Unless lossy is set, lost reports a value in an interface that
// would lose something, or a map key that would change. The caller has judged the type itself, with
// jsontype.Stored.
func Marshal[T any](value T, lossy bool) (data []byte, lost, err error) {
	data, err = json.Marshal(&value)
	sum := jsontype.Stored(reflect.TypeFor[T]())
	if err != nil || lossy || sum.Lost != nil {
		return data, nil, err
	}
	if sum.Open {
		lost = Choice{}.inspect(jsontype.Current, &value, false).Lost
	}
	if sum.TextKeys && lost == nil {
		lost = jsontype.CheckKeys(reflect.ValueOf(&value).Elem())
	}
	return data, lost, nil
}

type inspection struct {
	Omissions
	codec       jsontype.Codec
	withStrings bool
}

// position is where a value lies in the document.
type position struct {
	isRoot bool
	top    string // the top-level field
	path   string // the quoted names, if strings are inspected
}

func (in *inspection) below(at position, name string) position {
	if at.isRoot {
		at.isRoot, at.top = false, name
	}
	if in.withStrings {
		at.path += strconv.QuoteToASCII(name)
	}
	return at
}

func (in *inspection) visit(v reflect.Value, c Choice, at position) {
	if v.Kind() == reflect.Interface {
		if !in.withStrings && v.CanInterface() && isGeneric(v.Interface()) {
			return
		}
		v = v.Elem()
	}
	if !v.IsValid() || c.None() {
		return
	}
	shape := shapeOf(in.codec, v)
	sum := shape.Summary()
	in.Changed = cmp.Or(in.Changed, sum.Changed)
	if c.All() && sum.Lost != nil { // the type decides, so that a nil pointer delays no error
		in.lose(sum.Lost, at)
		in.MayBeHashed = in.MayBeHashed || sum.Hashed
	}
	if !sum.Open && !sum.Hashed && !in.withStrings && (c.All() || sum.Lost == nil) {
		return
	}
	for _, loss := range shape.Losses {
		if loss.Field == "" || !c.Excludes(loss.Field) {
			in.note(loss, v, at)
		}
	}
	for _, child := range shape.Fields {
		if child.JSONName == "" {
			in.visit(child.In(v), c, at)
		} else {
			in.visitChild(child.In(v), child.JSONName, false, c, at)
		}
	}
	switch {
	case v.Kind() == reflect.String && shape.Plain:
		in.checkString(v.String(), at)
	case shape.Elem == nil:
	case v.Kind() == reflect.Pointer:
		in.visit(v.Elem(), c, at)
	case v.Kind() == reflect.Map:
		in.visitEntries(v, c, at)
	default:
		for i := range v.Len() {
			name := ""
			if in.needsNames(c, at) {
				name = strconv.Itoa(i)
			}
			in.visitChild(v.Index(i), name, true, c, at)
		}
	}
}

func (in *inspection) needsNames(c Choice, at position) bool {
	return at.isRoot || in.withStrings || !c.All()
}

func (in *inspection) visitEntries(v reflect.Value, c Choice, at position) {
	if v.Type() == reflect.TypeFor[map[string]any]() && v.CanInterface() && !in.withStrings {
		for name, entry := range v.Interface().(map[string]any) { // MapRange would allocate for each entry
			if !isGeneric(entry) {
				in.visitChild(reflect.ValueOf(entry), name, false, c, at)
			}
		}
		return
	}
	for all := v.MapRange(); all.Next(); {
		name := ""
		if in.needsNames(c, at) {
			name = keyName(all.Key())
		}
		if in.withStrings && v.Type().Key().Kind() == reflect.String && !c.Excludes(name) {
			in.checkString(all.Key().String(), at)
		}
		in.visitChild(all.Value(), name, false, c, at)
	}
}

func (in *inspection) visitChild(v reflect.Value, name string, isElement bool, c Choice, at position) {
	if !c.All() {
		c = c.within(name, isElement, isElement && isList(v))
	}
	in.visit(v, c, in.below(at, name))
}

func (in *inspection) lose(err error, at position) {
	if in.Lost != nil || err == nil {
		return
	}
	if in.Lost = err; !at.isRoot {
		in.Lost = fmt.Errorf("in %q: %w", at.top, err)
	}
}

func (in *inspection) note(loss jsontype.Loss, v reflect.Value, at position) {
	in.lose(loss.Err, at)
	isSet := func(f jsontype.Field) bool { return f.IsExported() && !isEmpty(f.In(v)) }
	if !loss.Hashed || slices.ContainsFunc(loss.OnlyIfZero, isSet) {
		return
	}
	in.MayBeHashed = true
	if at.isRoot && loss.Field == "" {
		in.HashedAll = true
		return
	}
	if name := in.below(at, loss.Field).top; !slices.Contains(in.Hashed, name) {
		in.Hashed = append(in.Hashed, name)
	}
}

func (in *inspection) checkString(text string, at position) {
	if in.withStrings && !utf8.ValidString(text) {
		in.Invalid = append(in.Invalid, fmt.Sprintf("%s=%x;", at.path, text))
	}
}

// isEmpty reports whether a field is absent, zero or has no elements.
func isEmpty(v reflect.Value) bool {
	return !v.IsValid() || v.IsZero() || (v.Kind() == reflect.Slice || v.Kind() == reflect.Map) && v.Len() == 0
}

func isList(v reflect.Value) bool {
	for v.Kind() == reflect.Pointer || v.Kind() == reflect.Interface {
		v = v.Elem()
	}
	return v.Kind() == reflect.Slice || v.Kind() == reflect.Array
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

// keyName returns the name that the encoder gives to the key of a map.
func keyName(key reflect.Value) string {
	if key.Kind() == reflect.String {
		return string([]rune(key.String())) // each invalid byte becomes U+FFFD
	}
	sample := reflect.MakeMap(reflect.MapOf(key.Type(), reflect.TypeFor[bool]()))
	sample.SetMapIndex(key, reflect.ValueOf(true))
	var names map[string]bool
	data, err := json.Marshal(sample.Interface())
	if cmp.Or(err, json.Unmarshal(data, &names)) == nil {
		for name := range names {
			return name
		}
	}
	return ""
}
