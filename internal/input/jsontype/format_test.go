package jsontype

import (
	"encoding/json"
	"reflect"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// fragile cannot encode its zero value.
type fragile struct{ N *int }

func (f fragile) MarshalJSON() ([]byte, error) { return json.Marshal(*f.N) }

// The stage tests of .ci/full also runs this with GOEXPERIMENT=nojsonv2, which ignores the formats.
func TestCheckAgreesWithEncoderOnFormats(t *testing.T) {
	t.Parallel()
	for _, format := range []string{"unix", "hex", "units", "nonfinite", "emitnull", "'2006-01-02'", "unknown"} {
		for _, content := range []reflect.Value{
			reflect.ValueOf(time.Unix(1, 0)), reflect.ValueOf(time.Second), reflect.ValueOf([]byte{1}), reflect.ValueOf([1]byte{1}),
			reflect.ValueOf(1.5), reflect.ValueOf(1), reflect.ValueOf(struct{ N int }{1}),
			reflect.ValueOf(fragile{new(int)}), reflect.ValueOf([]fragile{{new(int)}}),
		} {
			field := reflect.StructField{Name: "At", Type: content.Type(), Tag: reflect.StructTag(`json:"at,format:` + format + `"`)}
			value := reflect.New(reflect.StructOf([]reflect.StructField{field})).Elem()
			value.Field(0).Set(content)
			_, err := json.Marshal(value.Interface())
			require.Equal(t, err == nil, Check(value.Type()) == nil, "%s: the encoder's error is %v", value.Type(), err)
		}
	}
}
