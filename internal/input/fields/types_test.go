package fields

import (
	"encoding/json"
	"reflect"
	"testing"

	"github.com/stretchr/testify/require"
)

type (
	amount    struct{ Cents int }
	appended  amount
	marshaled amount
	chain     struct {
		Cents int
		Next  *chain `json:",embed"` //nolint:staticcheck // an option of Go 1.27
	}
)

func (appended) AppendText(b []byte) ([]byte, error) { return append(b, "text"...), nil }
func (marshaled) MarshalText() ([]byte, error)       { return []byte("text"), nil }

// The encodings differ between versions of Go. A name that is accepted but never encoded would make different inputs match.
func TestMayHaveAgreesWithEncoder(t *testing.T) {
	t.Parallel()
	values := []any{appended{1}, &appended{1}, marshaled{1}, &marshaled{1}, chain{}}
	for _, tag := range []string{"", "price", "price€", "it's", "-", "-,", "Inner", ",embed", "price,embed", "price,omitzero", "price,string"} {
		for _, content := range []any{1, amount{1}, &amount{1}} {
			field := reflect.StructField{Name: "Price", Type: reflect.TypeOf(content), Tag: reflect.StructTag(`json:"` + tag + `"`)}
			value := reflect.New(reflect.StructOf([]reflect.StructField{field})).Elem()
			value.Field(0).Set(reflect.ValueOf(content))
			values = append(values, value.Interface())
		}
	}
	for _, value := range values {
		data, err := json.Marshal(value)
		require.NoError(t, err)
		var encoded map[string]json.RawMessage
		if data[0] == '{' {
			require.NoError(t, json.Unmarshal(data, &encoded))
		}
		for _, name := range []string{"Price", "price", "price€", "it's", "it", "-", "Inner", "Cents", "Next"} {
			_, want := encoded[name]
			require.Equal(t, want, MayHave(reflect.TypeOf(value), name), "%q in %T, encoded as %s", name, value, data)
		}
	}
}
