package fields

import (
	"bytes"
	"encoding/json"
	"reflect"
	"strconv"

	"github.com/idembolt/idem/internal/jsontype"
)

// Marshal is json.Marshal for a value that will be read back into a T. Where the value would not
// survive that, it calls the methods that the encoder has skipped. It never fails because of them.
func Marshal[T any](value T) ([]byte, error) {
	boxed := any(value)
	plain, err := json.Marshal(boxed)
	if err != nil || isGeneric(boxed) {
		return plain, err
	}
	t := reflect.TypeFor[T]()
	repaired := repairOf(reflect.ValueOf(boxed), t.Kind() == reflect.Interface, 0).apply(plain)
	if bytes.Equal(repaired, plain) || !decode(repaired, reflect.New(t)) || readsAs(plain, t, repaired) {
		return plain, nil
	}
	return repaired, nil
}

// readsAs reports whether plain is read back as the value that repaired stands for. That happens
// if the UnmarshalJSON of an outer type expects what the encoder writes.
func readsAs(plain []byte, t reflect.Type, repaired []byte) bool {
	back := reflect.New(t)
	if !decode(plain, back) {
		return false
	}
	v := reflect.ValueOf(back.Elem().Interface())
	again := encode(v)
	return again != nil && bytes.Equal(repairOf(v, t.Kind() == reflect.Interface, 0).apply(again), repaired)
}

// repair is a change to the JSON of a value. A nil repair changes nothing.
type repair struct {
	value []byte             // replaces it
	below map[string]*repair // by the name or index of a child
	names map[string][]byte  // the new, quoted names of a map's keys
}

// repairOf follows the encoder through v. untyped reports that v is in an interface, so that no
// method will read it: only a value that would otherwise be lost is repaired there.
func repairOf(v reflect.Value, untyped bool, depth int) *repair {
	for v.Kind() == reflect.Pointer || v.Kind() == reflect.Interface {
		untyped, v = untyped || v.Kind() == reflect.Interface, v.Elem()
	}
	v, s := hiding(v)
	switch {
	case s == nil, depth > maxNesting:
		return nil
	case s.skips(v) && s.readsItself && (!untyped || s.hasState()):
		return s.replacement(v)
	case s.calls(v):
		return nil
	}
	var r repair
	if s.readsKeys && !untyped {
		r.names = keyRepairs(v)
	}
	untyped = untyped || v.Kind() == reflect.Map && v.Type().Elem().Kind() == reflect.Interface
	for child := range s.children(v) {
		below := repairOf(child.value, untyped, depth+1)
		if below == nil {
			continue
		}
		if child.quoted && isScalar(child.value) && jsontype.UnquotesForMethods() {
			below.value = quote(string(below.value))
		}
		if r.below == nil {
			r.below = map[string]*repair{}
		}
		r.below[child.name] = below
	}
	if r.below == nil && r.names == nil {
		return nil
	}
	return &repair{below: r.below, names: r.names}
}

// replacement returns the output of the skipped method of v, if more of v is read back from that.
func (s *shape) replacement(v reflect.Value) *repair {
	own, shown := ownJSON(v), encode(v)
	fromOwn, fromShown := reflect.New(v.Type()), reflect.New(v.Type())
	if own == nil || !decode(own, fromOwn) || s.losesFields(v) {
		return nil
	}
	if decode(shown, fromShown) && bytes.Equal(encode(reflect.ValueOf(fromShown.Elem().Interface())), shown) {
		kept := steadyJSON(fromShown.Elem())
		if reflect.DeepEqual(fromShown.Elem().Interface(), v.Interface()) || kept != nil && bytes.Equal(kept, steadyJSON(fromOwn.Elem())) {
			return nil
		}
	}
	return &repair{value: own}
}

// losesFields reports whether the method of v is that of an embedded field, and omits the others.
func (s *shape) losesFields(v reflect.Value) bool {
	promoter, ok := s.promoter(v)
	if !ok {
		return false
	}
	fields, encoders := s.beside(promoter)
	return len(fields)+len(encoders) > 0
}

// keyRepairs returns the names from which a map's keys are read back, where the encoder's are not.
func keyRepairs(v reflect.Value) (names map[string][]byte) {
	for _, key := range v.MapKeys() {
		name, own := keyName(key), quote(keyName(copyOf(key).Addr()))
		if readsKey(quote(name), key) || !readsKey(own, key) {
			continue
		}
		if names == nil {
			names = map[string][]byte{}
		}
		names[name] = own
	}
	return names
}

func readsKey(quoted []byte, key reflect.Value) bool {
	sample := reflect.New(reflect.MapOf(key.Type(), reflect.TypeFor[bool]()))
	return decode([]byte("{"+string(quoted)+":true}"), sample) && sample.Elem().MapIndex(key).IsValid()
}

// apply returns compact JSON with the repair made.
func (r *repair) apply(doc []byte) []byte {
	switch {
	case r != nil && r.value != nil:
		return r.value
	case r == nil, doc[0] != '{' && doc[0] != '[':
		return doc
	}
	var all [][]byte
	for quoted, value := range items(doc) {
		name := strconv.Itoa(len(all))
		if quoted != nil {
			decode(quoted, reflect.ValueOf(&name))
		}
		if renamed, ok := r.names[name]; ok {
			quoted = renamed
		}
		all = append(all, item(quoted, r.below[name].apply(value)))
	}
	return withItems(doc, all)
}
