package jsontype

import (
	"encoding"
	"encoding/json"
	"math/big"
	"net/netip"
	"reflect"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"
)

func tagged(tag string, content any) any {
	field := reflect.StructField{Name: "Price", Type: reflect.TypeOf(content), Tag: reflect.StructTag("json:" + strconv.Quote(tag))}
	v := reflect.New(reflect.StructOf([]reflect.StructField{field})).Elem()
	v.Field(0).Set(reflect.ValueOf(content))
	return v.Interface()
}

// These encodings are a stored format. With GOEXPERIMENT=nojsonv2, as in .ci/full, the former
// encoding/json confirms them.
func TestWhatGo126Wrote(t *testing.T) {
	t.Parallel()
	to := endpoint{netip.MustParseAddr("192.0.2.1"), 80}
	for _, c := range []struct {
		value     any
		want      string
		inputOnly bool
	}{
		{value: tagged("price€", 5), want: `{"Price":5}`},
		{value: tagged("price\U00010D4A", 5), want: `{"Price":5}`}, // a letter since Unicode 16
		{value: tagged("a\tb,string", 5), want: `{"Price":"5"}`},
		{value: tagged("it's,omitempty", 5), want: `{"Price":5}`},
		{value: tagged("a", map[int][]any{1: {tagged("€", 5)}}), want: `{"a":{"1":[{"Price":5}]}}`, inputOnly: true},
		{value: tagged(",embed", bare{5}), want: `{"Price":{"Cents":5}}`},
		{value: tagged(",embed", map[string]int{"a": 5}), want: `{"Price":{"a":5}}`},
		{value: tagged("a,omitempty ", 0), want: `{"a":0}`},
		{value: tagged("a,string ", 5), want: `{"a":5}`},
		{value: tagged("a,string ", "b"), want: `{"a":"b"}`},
		{value: tagged("a,string", Amount(5)), want: `{"a":"5"}`},
		{value: tagged("a,string", intPointer(new(5))), want: `{"a":5}`},
		{value: tagged("a,string", "<\xff\ufffd"), want: `{"a":"\"\\u003c\\ufffd` + "\ufffd" + `\""}`, inputOnly: true},
		{value: []unnamed{{Customer{"ann"}, 5}}, want: `[{"Name":"ann","Cents":5}]`},
		{value: []struct{ json.Number }{{"5"}}, want: `[{"Number":5}]`},
		{value: appendsOnly{5}, want: `{"Cents":5}`},
		{value: map[appendsInt]appendsInt{1: 5}, want: `{"1":5}`},
		{value: map[endpoint]endpoint{to: to}, want: `{"192.0.2.1:80":"192.0.2.1:80"}`, inputOnly: true},
		{value: []encoding.TextMarshaler{big.NewInt(5)}, want: `["5"]`, inputOnly: true},
	} {
		want := canonical(t, Current, json.RawMessage(c.want))
		require.Equal(t, want, canonical(t, Go126, c.value), "%T", c.value)
		if c.inputOnly {
			continue
		}
		back := reflect.New(reflect.TypeOf(c.value)).Elem()
		require.NoError(t, decode([]byte(c.want), back), "%T", c.value)
		require.Equal(t, c.value, back.Interface())
	}
}

func TestNameThatDependsOnUnicodeIsRejected(t *testing.T) {
	t.Parallel()
	for name, depends := range map[string]bool{"l'année": false, "a€": false, "a€'s": true} {
		typ := reflect.TypeOf(tagged(name, 1))
		require.Equal(t, depends && TagOf(typ.Field(0)).Name != "", Stored(typ).Lost != nil, name)
	}
}

func TestOrdinaryTypesHaveOneEncoding(t *testing.T) {
	t.Parallel()
	for _, v := range []any{tagged("é,omitempty,required", netip.Addr{}), tagged("a,string", json.Number("1")), tagged("-,", &big.Int{}), Customer{}} {
		require.NoError(t, ShapeOf(Place{Type: reflect.TypeOf(v)}).Summary().Changed, "%T", v)
		require.NoError(t, Stored(reflect.TypeOf(v)).Changed, "%T", v)
	}
}
