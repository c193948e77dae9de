package jsontype

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"sync"
)

// ErrGarbled is matched by the loss of a value that a method would decode, although the encoder
// skips its counterpart. Such a value comes back as another one.
var ErrGarbled = errors.New("would be decoded by its method but encoded without it")

// Place is a type where the encoder meets it.
type Place struct {
	Type reflect.Type
	// Addressable is false in a value that is passed as such, in a map and in an interface. The
	// encoder skips a method with a pointer receiver there.
	Addressable bool
	// Stored means that the value is decoded again, as a result or a row is.
	Stored bool
	// Codec is the encoder. Only Current has stored places.
	Codec Codec
}

// within returns the place of a child.
func (p Place) within(t reflect.Type, addressable bool) *Place {
	p.Type, p.Addressable = t, addressable
	return &p
}

// Shape is what the encoder does with a value in one place.
type Shape struct {
	Losses []Loss // in the value itself, without those in its children
	Fields []Child
	Elem   *Place // of a pointer, slice, array or map that the encoder looks into
	Plain  bool   // no method encodes the value
	Blank  bool   // it is a struct whose tags omit all of its data

	// Summary covers the children too. They can form a cycle, so it is computed on first use.
	Summary func() Summary

	decodes  bool  // a method decodes the value
	textKeys bool  // see Summary.TextKeys
	changed  error // see Summary.Changed
}

// Child is a field that the encoder writes. It has no JSONName if its method encodes the whole struct.
type Child struct {
	Field
	Place Place
}

// Loss is something that the JSON of a value leaves out.
type Loss struct {
	// Field is the JSON name of what is lost, or empty if that is the value as a whole.
	Field string
	// Err names it and the smallest change. It is nil if no data is lost.
	Err error
	// Hashed reports that a fingerprint with hidden values includes it: see docs/format.md.
	Hashed bool
	// OnlyIfZero lists the fields that must be empty for that.
	OnlyIfZero []Field
}

// Summary describes every value that a place can hold, up to its interfaces.
type Summary struct {
	Lost   error // one of the losses; it matches ErrGarbled if any does
	Hashed bool  // a loss is Hashed
	Open   bool  // it has an interface, whose value needs a separate look
	// TextKeys means that a stored value has a map whose keys need CheckKeys.
	TextKeys bool
	// Changed names something that Go126 encodes differently, or in a stored place decodes
	// differently, and the change that removes the difference.
	Changed error
}

var shapes sync.Map // from Place to *Shape

// ShapeOf returns the shape of a place, which it works out once.
func ShapeOf(p Place) *Shape {
	known, ok := shapes.Load(p)
	if !ok {
		known, _ = shapes.LoadOrStore(p, newShape(p))
	}
	return known.(*Shape)
}

func newShape(p Place) *Shape {
	s := &Shape{Plain: true, Summary: sync.OnceValue(func() Summary { return summarize(p, map[Place]bool{}) })}
	t := p.Type
	s.decodes, s.changed = p.Codec.decodesItself(t), changeIn(p)
	switch {
	case t.Kind() == reflect.Interface:
		return s
	case t.Kind() == reflect.Pointer:
		s.Elem = p.within(t.Elem(), true)
		return s
	}
	s.Plain = p.Codec.methodOf(t) == noMethod && (!p.Codec.needsPointer(t) || !p.Addressable)
	s.judgePointerMethod(p)
	s.require(acceptMethods(p))
	if t.Kind() == reflect.Struct && s.judgeEmbeddedMethods(p) {
		return s
	}
	if !s.Plain && (!p.Stored || s.decodes) {
		return s // the type's own methods decide
	}
	switch t.Kind() {
	case reflect.Struct:
		s.addFields(p)
		s.Blank = len(s.Fields) == 0 && slices.ContainsFunc(reflect.VisibleFields(t), func(f reflect.StructField) bool { return TagOf(f).Omitted })
	case reflect.Slice, reflect.Array:
		s.Elem = p.within(t.Elem(), p.Addressable || t.Kind() == reflect.Slice)
	case reflect.Map:
		s.Elem = p.within(t.Elem(), false)
		s.textKeys = p.Stored && isStringWithText(t.Key())
		s.require(acceptKey(p))
	}
	return s
}

func (s *Shape) lose(l Loss) { s.Losses = append(s.Losses, l) }

func (s *Shape) judgePointerMethod(p Place) {
	switch t := p.Type; {
	case !p.Codec.needsPointer(t):
	case p.Stored && !s.decodes:
		s.lose(Loss{Err: fmt.Errorf("only a pointer to %s encodes itself, and nothing decodes it: give it an UnmarshalJSON method", t)})
	case p.Addressable:
	case p.Stored:
		s.lose(Loss{Err: fmt.Errorf("%s %w: use *%[1]s", t, ErrGarbled)})
	default:
		s.lose(Loss{Err: fmt.Errorf("the method that encodes %s needs a pointer: use *%[1]s", t), Hashed: hasState(t, nil)})
	}
}

// require records the error of a rule in accepted.go, if there is one.
func (s *Shape) require(err error) {
	if err != nil {
		s.lose(Loss{Err: err})
	}
}

// judgeEmbeddedMethods reports whether a struct is encoded or decoded by the method of an embedded
// field, which hides the other fields.
func (s *Shape) judgeEmbeddedMethods(p Place) (promoted bool) {
	t, c := p.Type, p.Codec
	for i := range t.NumField() {
		embedded := t.Field(i)
		encodes := !s.Plain && c.encodesItself(embedded.Type)
		decodes := p.Stored && s.decodes && c.decodesItself(pointee(embedded.Type))
		if !embedded.Anonymous || !encodes && !decodes {
			continue
		}
		others := slices.DeleteFunc(c.fieldsOf(t, nil), func(f Field) bool { return f.Index[0] == i })
		if encodes && c.encodesLike(t, embedded, true) || decodes && decodesOnly(t, embedded) {
			inner := Child{Field{StructField: embedded, Owner: t}, *p.within(embedded.Type, p.Addressable)}
			s.Fields = append(s.Fields, inner)
			s.loseBeside(c, inner.Field, others)
			return true
		}
		if encodes && len(others) > 0 && c.encodesLike(t, embedded, false) {
			s.lose(Loss{Hashed: true, OnlyIfZero: others}) // the struct's own method looked like a promoted one
		}
	}
	return false
}

func (s *Shape) loseBeside(c Codec, embedded Field, others []Field) {
	for _, f := range others {
		l := Loss{Field: f.JSONName, Hashed: f.role == named}
		switch {
		case f.role == flattened, f.role == cyclic:
			s.noteUncalled(c, f)
			continue
		case f.holdsData():
			l.Err = fmt.Errorf("%s is hidden by the JSON method of the embedded %s: %s", f, embedded.Type, nameTheField)
		}
		s.lose(l)
	}
}

// noteUncalled looks at an embedded struct whose method, if it has one, is not called.
func (s *Shape) noteUncalled(c Codec, f Field) {
	if c.encodesItself(f.Type) && hasState(pointee(f.Type), nil) {
		s.lose(Loss{Hashed: true})
	}
}

func (s *Shape) addFields(p Place) {
	all := p.Codec.fieldsOf(p.Type, nil)
	for _, f := range all {
		l, rival := Loss{Field: f.JSONName}, slices.IndexFunc(all, f.yieldsTo)
		switch {
		case f.role == flattened:
			s.noteUncalled(p.Codec, f)
			s.require(acceptEmbedding(p, f))
			continue
		case f.role == cyclic:
			s.noteUncalled(p.Codec, f)
			l.Err = fmt.Errorf("%s embeds a struct that encloses it: give it a name with a tag", f)
		case f.role == unexported:
			l.Err = fmt.Errorf("%s is unexported: export it, or tag it `json:\"-\"` if it does not matter", f)
		case rival >= 0:
			l.Err = fmt.Errorf("%s competes with %s for its JSON name: give it another with a tag, or the tag `json:\"-\"`", f, all[rival])
			l.Hashed = !slices.ContainsFunc(all, f.maskedBy)
		case p.Stored && f.isQuoted() && Current.needsPointer(f.Type) && unquotesForMethods():
			l.Err = fmt.Errorf("%s has the option string, which only the decoder applies to a type with methods: remove it", f)
		default:
			s.Fields = append(s.Fields, Child{f, *p.within(f.Type, p.Addressable || f.behindPointer)})
			if l.Err = acceptField(p, f); l.Err == nil {
				continue
			}
		}
		if !f.holdsData() {
			l.Err = nil
		}
		s.lose(l)
	}
}

// hasState reports whether t holds a field that only a method can show, other than in a value that
// encodes itself. seen is nil for the outermost type.
func hasState(t reflect.Type, seen map[reflect.Type]bool) bool {
	if seen[t] || seen != nil && t.Kind() != reflect.Pointer && Current.methodOf(t) > noMethod {
		return false
	}
	if seen == nil {
		seen = map[reflect.Type]bool{}
	}
	seen[t] = true
	switch t.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map:
		return hasState(t.Elem(), seen)
	case reflect.Struct:
		return slices.ContainsFunc(reflect.VisibleFields(t), func(f reflect.StructField) bool {
			hidden := TagOf(f).Omitted || !f.IsExported() && (!f.Anonymous || StructOf(f) == nil)
			return f.Type.Size() > 0 && (hidden || hasState(f.Type, seen))
		})
	}
	return false
}

func summarize(p Place, seen map[Place]bool) (sum Summary) {
	if seen[p] {
		return sum
	}
	seen[p] = true
	s := ShapeOf(p)
	sum.Open, sum.TextKeys, sum.Changed = p.Type.Kind() == reflect.Interface, s.textKeys, s.changed
	for _, l := range s.Losses {
		sum.add(Summary{Lost: l.Err, Hashed: l.Hashed})
	}
	if s.Elem != nil {
		sum.add(summarize(*s.Elem, seen))
	}
	for _, child := range s.Fields {
		below := summarize(child.Place, seen)
		if below.Lost != nil {
			below.Lost = fmt.Errorf("%s: %w", child.Field, below.Lost)
		}
		sum.add(below)
	}
	return sum
}

func (s *Summary) add(other Summary) {
	if errors.Is(other.Lost, ErrGarbled) {
		s.Lost = nil
	}
	s.Lost, s.Hashed, s.Open = cmp.Or(s.Lost, other.Lost), s.Hashed || other.Hashed, s.Open || other.Open
	s.TextKeys, s.Changed = s.TextKeys || other.TextKeys, cmp.Or(s.Changed, other.Changed)
}
