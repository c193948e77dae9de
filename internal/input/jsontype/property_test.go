package jsontype

import (
	"encoding/json"
	"fmt"
	"math/big"
	"math/rand/v2"
	"net/netip"
	"reflect"
	"strconv"
	"testing"
	"time"
	"unsafe"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/input/canonjson"
)

// The oracle is encoding/json itself, so this fails when a version of Go changes a rule.
func TestAcceptedTypesAreWhole(t *testing.T) {
	t.Parallel()
	const types = 6000
	r, inputs, results := rand.New(rand.NewPCG(1, 1)), 0, 0
	for range types {
		typ := randomType(r, 3)
		value, leaves := build(typ, -1)
		if ShapeOf(Place{Type: typ}).Summary().Lost == nil {
			inputs++
			content := canonical(t, Current, value.Interface())
			for leaf := range leaves {
				other, _ := build(typ, leaf)
				require.NotEqual(t, content, canonical(t, Current, other.Interface()), "leaf %d of %s", leaf, typ)
			}
		}
		if Check(typ) == nil && Stored(typ).Lost == nil {
			results++
			data, err := json.Marshal(value.Addr().Interface())
			require.NoError(t, err, "%s", typ)
			back := reflect.New(typ).Elem()
			require.NoError(t, decode(data, back), "%s from %s", typ, data)
			require.Equal(t, value.Interface(), back.Interface(), "%s from %s", typ, data)
		}
	}
	require.Greater(t, min(inputs, results), types/3, "too few types are accepted")
}

// canonical returns what a fingerprint hashes.
func canonical(t *testing.T, c Codec, value any) string {
	t.Helper()
	data, err := c.Marshal(value)
	require.NoError(t, err, "%T", value)
	data, err = canonjson.Canonicalize(data)
	require.NoError(t, err, "%T", value)
	return string(data)
}

func pick[T any](r *rand.Rand, from ...T) T { return from[r.IntN(len(from))] }

func randomType(r *rand.Rand, depth int) reflect.Type {
	choice := r.IntN(12)
	switch {
	case depth == 0 && choice < 3, choice == 0:
		return reflect.TypeOf(pick(r, declaredShapes...))
	case depth == 0, choice < 3:
		return reflect.TypeOf(pick[any](r, 0, "", false, 1.5, uint8(0), time.Time{}, big.Int{}, netip.Addr{}, json.Number(""), json.RawMessage{}, new(any)))
	case choice == 3:
		return reflect.PointerTo(randomType(r, depth-1))
	case choice == 4:
		return reflect.SliceOf(randomType(r, depth-1))
	case choice == 5:
		return reflect.ArrayOf(1, randomType(r, depth-1))
	case choice < 8:
		key := reflect.TypeOf(pick[any](r, "", "", "", "", 0, label(""), color(0), Amount(0), netip.Addr{}, json.Number(""), besideAddr{}, 1.5, new(any)))
		return reflect.MapOf(pointee(key), randomType(r, depth-1))
	}
	fields := make([]reflect.StructField, 1+r.IntN(3))
	for i := range fields {
		name := pick(r, "", "", "", "", "", "", "a", "A", "b", "B", "-", "a b", "é", "a€", "it's", `a\b`, "a\tb")
		options := pick(r, "", "", "", "", "", ",", ",omitempty", ",omitzero", ",string", ",embed", ",inline", ",string ", ",case:ignore", ",omitempty,required")
		if r.IntN(100) == 0 {
			options = ",format:hex"
		}
		f := reflect.StructField{Name: string(rune('A' + i)), Type: randomType(r, depth-1), Tag: reflect.StructTag("json:" + strconv.Quote(name+options))}
		if inner := StructOf(f); inner != nil && !hasMethods(inner) {
			f.Anonymous = r.IntN(2) == 0
		}
		if !f.Anonymous && r.IntN(40) == 0 {
			f.Name, f.PkgPath = fmt.Sprint("hidden", i), "sample"
		}
		fields[i] = f
	}
	return reflect.StructOf(fields)
}

// build returns a value whose leaves are all set, and their number. The leaf with the index changed gets another value.
func build(t reflect.Type, changed int) (reflect.Value, int) {
	b, v := builder{changed: changed}, reflect.New(t).Elem()
	b.set(v, 12)
	return v, b.leaves
}

type builder struct{ changed, leaves int }

// next returns a small number for the next leaf. Neighbours differ, so that one cannot stand in for another.
func (b *builder) next() int {
	if b.leaves++; b.leaves-1 == b.changed {
		return 100
	}
	return 1 + (b.leaves-1)%99
}

func (b *builder) set(v reflect.Value, depth int) {
	v = reflect.NewAt(v.Type(), unsafe.Pointer(v.UnsafeAddr())).Elem() // an unexported field is a leaf too
	switch p := v.Addr().Interface().(type) {
	case *time.Time:
		*p = time.Unix(int64(b.next()), 0).UTC()
	case *big.Int:
		p.SetString(strconv.Itoa(b.next()), 10)
	case *netip.Addr:
		*p = netip.AddrFrom4([4]byte{192, 0, 2, byte(b.next())})
	case *json.Number:
		*p = json.Number(strconv.Itoa(b.next()))
	case *json.RawMessage:
		*p = fmt.Appendf(nil, `{"a":%d}`, b.next())
	case *any:
		if *p = "1"; b.next() == 100 {
			*p = 1 // as a key, it has the same name
		}
	default:
		b.setKind(v, depth-1)
	}
}

func (b *builder) setKind(v reflect.Value, depth int) {
	switch t := v.Type(); t.Kind() {
	case reflect.Bool:
		v.SetBool(b.next() != 100)
	case reflect.String:
		v.SetString(string(rune('a' + (b.next()-1)%26))) // these are also the names of fields
		if b.leaves-1 == b.changed {
			v.SetString("changed")
		}
	case reflect.Pointer:
		if depth > 0 {
			v.Set(reflect.New(t.Elem()))
			b.set(v.Elem(), depth)
		}
	case reflect.Slice:
		v.Set(reflect.MakeSlice(t, 1, 1))
		b.set(v.Index(0), depth)
	case reflect.Array:
		b.set(v.Index(0), depth)
	case reflect.Map:
		key, entry := reflect.New(t.Key()).Elem(), reflect.New(t.Elem()).Elem()
		b.set(key, depth)
		b.set(entry, depth)
		v.Set(reflect.MakeMap(t))
		v.SetMapIndex(key, entry)
	case reflect.Struct:
		for f, field := range v.Fields() {
			if f.Tag != `json:"-"` {
				b.set(field, depth)
			}
		}
	default:
		v.Set(reflect.ValueOf(b.next()).Convert(t))
	}
}
