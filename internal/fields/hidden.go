package fields

import (
	"reflect"
	"slices"
	"strings"

	"github.com/idembolt/idem/internal/canonjson"
)

// Hidden returns what the choice selects of the values that the JSON of input leaves out unasked,
// under the names of its fields and sorted by them. The empty name stands for the input itself.
// The input must be one that can be encoded. The result is a stored format: see docs/format.md.
func (c Choice) Hidden(input any) []canonjson.Member {
	if isGeneric(input) || !shapeOf(reflect.TypeOf(input)).mayHide() {
		return nil
	}
	var s search
	found := s.in(reflect.ValueOf(input), c)
	if s.tooDeep {
		return nil
	}
	return byName(found)
}

// search follows the encoder through an input.
type search struct {
	depth   int
	tooDeep bool
	inLost  bool // it is below a field that the encoder leaves out
}

// mark is found wherever a value is hidden, even an empty one. Without it, the record of an input
// with an empty amount would look like one without hidden values, which matches every amount.
var mark = canonjson.Member{}

func (s *search) in(v reflect.Value, c Choice) (found []canonjson.Member) {
	v, shape := hiding(v)
	s.tooDeep = s.tooDeep || s.depth > maxNesting
	if shape == nil || c.None() || s.tooDeep {
		return nil
	}
	s.depth++
	defer func() { s.depth-- }()
	if shape.skips(v) && shape.hasState() {
		found = c.ofMethod(v)
	}
	if shape.calls(v) {
		return append(found, s.besidePromoter(v, shape, c)...)
	}
	var below []canonjson.Member
	for child := range shape.children(v) {
		below = appendNamed(below, child.name, s.in(child.value, c.ofChild(v, child)))
	}
	if isList(v) {
		below = c.asList(below)
	}
	var outdone []member
	for i := range shape.fields {
		if shape.fields[i].outdone {
			outdone = append(outdone, shape.fields[i])
		}
	}
	return slices.Concat(found, below, s.lost(v, outdone, shape.encoders, c))
}

func (c Choice) ofChild(parent reflect.Value, of child) Choice {
	if c.All() {
		return c
	}
	value, _ := hiding(of.value)
	return c.within(of.name, isList(parent), isList(value))
}

// besidePromoter returns what a struct hides if it has its method from an embedded field.
func (s *search) besidePromoter(v reflect.Value, shape *shape, c Choice) []canonjson.Member {
	promoter, ok := shape.promoter(v)
	if !ok {
		return nil
	}
	fields, encoders := shape.beside(promoter)
	return append(s.in(fieldOf(v, promoter.Index), c), s.lost(v, fields, encoders, c)...)
}

// lost returns the fields of v that the encoder leaves out, and the output of embedded structs
// whose methods it does not call.
func (s *search) lost(v reflect.Value, fields []member, encoders []reflect.StructField, c Choice) (found []canonjson.Member) {
	for _, f := range encoders {
		inner := reflect.Indirect(fieldOf(v, f.Index))
		if isFlattened(f) && inner.IsValid() && shapeOf(inner.Type()).hasState() {
			found = append(found, c.ofMethod(inner)...)
		}
	}
	marked := false
	for _, m := range fields {
		choice, f := c.within(m.name, false, false), fieldOf(v, m.Index)
		if choice.None() || m.masked {
			continue
		}
		if !marked {
			found, marked = append(found, mark), true
		}
		if m.outdone || f.IsValid() && !m.omits(f) { // fields of one name are told apart by their order
			found = append(found, canonjson.Member{Name: m.name, Value: canonjson.Pack(byName(s.inLostField(f, choice)))})
		}
	}
	return found
}

// inLostField returns nil for a field that cannot be encoded, or that leads to a cycle.
func (s *search) inLostField(f reflect.Value, c Choice) []canonjson.Member {
	if f.Kind() == reflect.Interface && !f.IsNil() {
		f = f.Elem()
	}
	found := c.ofMethod(f)
	if found == nil || s.tooDeep {
		return nil
	}
	nested := s.inLost
	s.inLost = true
	found = append(found, s.in(copyOf(f), c)...)
	s.inLost = nested
	if s.tooDeep {
		s.tooDeep = nested
		return nil
	}
	return found
}

// ofMethod returns what the choice selects of the JSON of a pointer to v.
func (c Choice) ofMethod(v reflect.Value) []canonjson.Member {
	own := steadyJSON(c.withoutIgnored(v))
	if own == nil {
		return nil
	}
	doc := &Field{Value: own, read: new(int)}
	found, err := c.Select(doc)
	if err != nil { // it has too many fields to be split
		found = []canonjson.Member{{Value: doc.appendValue(nil, "json")}}
	}
	if doc.isJSON('[') {
		found = c.asList(found)
	}
	return append([]canonjson.Member{mark}, found...)
}

// withoutIgnored clears the fields that lead to an ignored one in a copy of v, because its method
// may write them under other names. It returns the zero Value if v is not a struct.
func (c Choice) withoutIgnored(v reflect.Value) reflect.Value {
	if len(c.Ignore) == 0 || !v.IsValid() || !shapeOf(v.Type()).byPointer {
		return v
	}
	if v.Kind() != reflect.Struct {
		return reflect.Value{}
	}
	v = copyOf(v)
	for _, m := range shapeOf(v.Type()).fields {
		if !(Choice{Ignore: c.Ignore}).within(m.name, false, false).All() {
			clearField(v, m.Index)
		}
	}
	return v
}

// clearField zeroes a field of a copy. It also copies the embedded structs that the copy shares.
func clearField(v reflect.Value, index []int) {
	for _, i := range index {
		if v.Kind() == reflect.Pointer {
			if v.IsNil() {
				return
			}
			v.Set(copyOf(v.Elem()).Addr())
			v = v.Elem()
		}
		v = exposed(v.Field(i))
	}
	v.SetZero()
}

// asList joins the elements of a list that is compared whole, which has one part in a fingerprint.
func (c Choice) asList(elements []canonjson.Member) []canonjson.Member {
	if !c.All() {
		return elements
	}
	return appendNamed(nil, "", elements)
}

// appendNamed appends what was found below a name, if anything was.
func appendNamed(found []canonjson.Member, name string, below []canonjson.Member) []canonjson.Member {
	if len(below) == 0 {
		return found
	}
	return append(found, canonjson.Member{Name: name, Value: canonjson.Pack(byName(below))})
}

func byName(members []canonjson.Member) []canonjson.Member {
	slices.SortStableFunc(members, func(a, b canonjson.Member) int { return strings.Compare(a.Name, b.Name) })
	return members
}
