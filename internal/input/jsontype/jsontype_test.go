package jsontype

import (
	"encoding/json"
	"math/big"
	"net/url"
	"reflect"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

type (
	partly struct{ A, b int }
	embeds struct{ partly }
	tree   struct {
		Name string
		Kids []*tree
	}
	optional struct {
		Name string
		Then *func()
		All  []chan int
	}
	locked struct {
		sync.Mutex
		ID string
	}
	late struct {
		Name string
		When func()
	}
)

// cents reads what it does not write.
type cents int64

func (c *cents) UnmarshalJSON([]byte) error { return nil }

func TestCheck(t *testing.T) {
	t.Parallel()
	right := []any{
		0, "", true, 1.5, []byte{}, []string{}, map[string]any{}, map[int]int{}, map[time.Time]int{}, struct{}{}, partly{}, embeds{},
		tree{}, optional{}, url.URL{}, struct{ *url.URL }{}, locked{}, struct{ Zone *time.Location }{}, time.Time{}, big.Int{}, &big.Int{}, json.RawMessage("1"), [0]func(){}, &partly{}, new(any),
	}
	for _, v := range right {
		require.NoError(t, Check(reflect.TypeOf(v)), "%T", v)
		_, err := json.Marshal(v)
		require.NoError(t, err, "%T", v)
	}
	require.NoError(t, Check(nil))
	require.NoError(t, Check(reflect.TypeFor[error]()))
	wrong := map[string]any{
		"chan int": make(chan int), "func()": func() {}, "complex128": 1i, "[2]func()": [2]func(){}, "jsontype.late.When: func()": late{},
		"Now: jsontype.late.When: func()": struct {
			Before *late
			Now    late
		}{},
		"map[[1]int]int: its keys are not strings": map[[1]int]int{{1}: 1}, // Go 1.27 can encode an empty one
	}
	for text, v := range wrong {
		err := Check(reflect.TypeOf(v))
		require.ErrorIs(t, err, ErrUnusable)
		if text != "[2]func()" {
			require.ErrorContains(t, err, text)
		}
		_, err = json.Marshal(v)
		require.Error(t, err, "%T", v)
	}
	type nested []nested
	require.NoError(t, Check(reflect.TypeFor[nested]()))
	for _, v := range []any{&late{}, []complex128{1i}, map[string][]*late{}, new(*chan int)} {
		require.ErrorIs(t, Check(reflect.TypeOf(v)), ErrUnusable, "%T", v)
	}
}

func TestRoundTrips(t *testing.T) {
	t.Parallel()
	for _, v := range []any{1, int64(1<<53 + 1), uint8(3), 1.5, float32(0.1), true, struct{}{}} {
		require.True(t, RoundTrips(reflect.TypeOf(v)), "%T", v)
	}
	for _, v := range []any{cents(0), "", []byte{}, map[string]any{}, partly{}, time.Time{}, new(int), appender(0)} {
		require.False(t, RoundTrips(reflect.TypeOf(v)), "%T", v)
	}
}

// Go 1.27 rejects the option "format:", which earlier versions ignore.
func TestCheckAgreesWithEncoderOnTags(t *testing.T) {
	t.Parallel()
	for _, tag := range []reflect.StructTag{`json:"at,format:unix"`, `json:"at,string"`, `json:"at,omitempty "`, `json:",embed"`, `json:"€"`} {
		inner := reflect.StructOf([]reflect.StructField{{Name: "At", Type: reflect.TypeFor[int](), Tag: tag}})
		for _, field := range []reflect.Type{inner, reflect.PointerTo(inner)} {
			outer := reflect.StructOf([]reflect.StructField{{Name: "In", Type: field}})
			_, err := json.Marshal(reflect.Zero(outer).Interface())
			require.Equal(t, err == nil, Check(outer) == nil, "%s: the encoder's error is %v", outer, err)
		}
	}
}
