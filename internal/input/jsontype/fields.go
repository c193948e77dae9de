package jsontype

import (
	"cmp"
	"reflect"
	"slices"
	"sync"
)

// Field is a field of a struct, or of a struct that it embeds.
type Field struct {
	reflect.StructField // its Index starts at the outermost struct

	Owner    reflect.Type // the struct that declares it
	JSONName string

	role          role
	tag           Tag
	behindPointer bool // an embedded pointer leads to it
}

// role is what the encoder does with a field.
type role int

const (
	named      role = iota // writes it, unless another field has its name
	flattened              // writes its fields in its place
	unexported             // skips it
	cyclic                 // skips it, because it embeds a struct that encloses it
)

// NamedFields returns the fields that have a name in the JSON object of a struct.
func NamedFields(t reflect.Type) []Field {
	return slices.DeleteFunc(Current.fieldsOf(t, nil), func(f Field) bool { return f.role != named })
}

type structReading struct {
	codec Codec
	of    reflect.Type
}

var writtenFields sync.Map // from structReading to []Field

// written returns the named fields of a struct that win their name. The caller must not change them.
func (c Codec) written(t reflect.Type) []Field {
	known, ok := writtenFields.Load(structReading{c, t})
	if !ok {
		all := c.fieldsOf(t, nil)
		loses := func(f Field) bool { return f.role != named || slices.ContainsFunc(all, f.yieldsTo) }
		known, _ = writtenFields.LoadOrStore(structReading{c, t}, slices.DeleteFunc(slices.Clone(all), loses))
	}
	return known.([]Field)
}

// fieldsOf returns the fields of t that no tag omits. outer lists the structs that embed t, which
// can form a cycle.
func (c Codec) fieldsOf(t reflect.Type, outer []reflect.Type) (all []Field) {
	if isLock(t) {
		return nil
	}
	for i := range t.NumField() {
		declared := t.Field(i)
		tag, inner := c.tagOf(declared), StructOf(declared)
		if tag.Omitted {
			continue
		}
		f := Field{StructField: declared, Owner: t, JSONName: cmp.Or(tag.Name, declared.Name), tag: tag}
		embedded := f.Anonymous && inner != nil
		switch {
		case !f.IsExported() && !embedded:
			f.role = unexported
		case embedded && tag.Name == "", tag.Embeds && inner != nil:
			if f.role = flattened; inner == t || slices.Contains(outer, inner) {
				f.role = cyclic
			}
		}
		all = append(all, f)
		if f.role != flattened {
			continue
		}
		for _, promoted := range c.fieldsOf(inner, append(outer, t)) {
			promoted.Index = append([]int{i}, promoted.Index...)
			promoted.behindPointer = promoted.behindPointer || f.Type.Kind() == reflect.Pointer
			all = append(all, promoted)
		}
	}
	return all
}

// StructOf returns the struct that a field holds or points to, or nil.
func StructOf(f reflect.StructField) reflect.Type {
	if t := pointee(f.Type); t.Kind() == reflect.Struct {
		return t
	}
	return nil
}

func pointee(t reflect.Type) reflect.Type {
	if t.Kind() == reflect.Pointer {
		return t.Elem()
	}
	return t
}

func isLock(t reflect.Type) bool {
	return pointee(t) == reflect.TypeFor[sync.Mutex]() || pointee(t) == reflect.TypeFor[sync.RWMutex]()
}

// String returns the field's name in Go, with that of its struct.
func (f Field) String() string { return f.Owner.String() + "." + f.Name }

// holdsData reports whether a value can lose anything by losing the field.
func (f Field) holdsData() bool {
	_, isMessage := reflect.PointerTo(f.Owner).MethodByName("ProtoReflect")
	bookkeeping := isMessage && slices.Contains([]string{"state", "sizeCache", "unknownFields"}, f.Name)
	return f.Type.Size() > 0 && f.Name != "_" && !isLock(f.Type) && !bookkeeping
}

// yieldsTo applies the encoder's rule: the least nested field gets a name, then the tagged one, and
// neither in a tie.
func (f Field) yieldsTo(other Field) bool {
	if other.role != named || f.JSONName != other.JSONName || slices.Equal(f.Index, other.Index) {
		return false
	}
	depth, otherDepth := len(f.Index), len(other.Index)
	return otherDepth < depth || otherDepth == depth && (other.tag.Name != "" || f.tag.Name == "")
}

// maskedBy reports whether outer is a field of another type that takes the name of f in order to
// omit it.
func (f Field) maskedBy(outer Field) bool {
	optional := outer.tag.omitEmpty || outer.tag.omitZero
	return f.yieldsTo(outer) && optional && outer.Type != f.Type && len(outer.Index) < len(f.Index)
}

// isQuoted reports whether the field has the option string, and a kind to which that applies.
func (f Field) isQuoted() bool {
	kind := pointee(f.Type).Kind()
	return f.tag.quoted && (kind <= reflect.Float64 || kind == reflect.String)
}

// In returns the field's value in the struct v, or the zero Value if the encoder does not look at it.
func (f Field) In(v reflect.Value) reflect.Value {
	value, err := v.FieldByIndexErr(f.Index)
	if err != nil || f.tag.omitZero && isZero(value) {
		return reflect.Value{}
	}
	return value
}

type zeroer interface{ IsZero() bool }

// isZero is the test of the option omitzero.
func isZero(v reflect.Value) bool {
	if v.Kind() == reflect.Interface && !v.IsNil() && v.Type().Implements(reflect.TypeFor[zeroer]()) {
		v = v.Elem()
	}
	if !v.CanInterface() || v.Kind() == reflect.Interface || v.Kind() == reflect.Pointer && v.IsNil() {
		return v.IsZero()
	}
	if v.Kind() != reflect.Pointer {
		if !reflect.PointerTo(v.Type()).Implements(reflect.TypeFor[zeroer]()) {
			return v.IsZero()
		}
		if !v.CanAddr() {
			addressable := reflect.New(v.Type()).Elem()
			addressable.Set(v)
			v = addressable
		}
		v = v.Addr()
	}
	own, ok := v.Interface().(zeroer)
	return ok && own.IsZero()
}
