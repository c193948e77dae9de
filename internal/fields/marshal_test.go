package fields

import (
	"encoding/json"
	"errors"
	"math/big"
	"testing"

	"github.com/stretchr/testify/require"
)

// redacted survives only if its method is skipped.
type redacted struct{ Token string }

func (*redacted) MarshalJSON() ([]byte, error) { return []byte(`{"Token":"***"}`), nil }

func (r *redacted) UnmarshalJSON(data []byte) error {
	type plain redacted
	return json.Unmarshal(data, (*plain)(r))
}

type hundreds int

func (h *hundreds) MarshalJSON() ([]byte, error) { return json.Marshal(int(*h) / 100) }

func (h *hundreds) UnmarshalJSON(data []byte) error {
	err := json.Unmarshal(data, (*int)(h))
	*h *= 100
	return err
}

// adapted expects the number that the encoder writes when it skips the method.
type adapted struct{ Amount hundreds }

func (a *adapted) UnmarshalJSON(data []byte) error {
	var raw struct{ Amount int }
	err := json.Unmarshal(data, &raw)
	a.Amount = hundreds(raw.Amount)
	return err
}

func marshals[T any](t *testing.T, want string, value T) {
	t.Helper()
	data, err := Marshal(value)
	require.NoError(t, err)
	require.Equal(t, want, string(data))
}

func TestMarshalKeepsWhatSurvives(t *testing.T) {
	t.Parallel()
	marshals(t, `{"Token":"t"}`, redacted{"t"})
	marshals(t, `{"Amount":300}`, adapted{300})
	marshals(t, `{"Cents":300}`, plainCents{300})
	marshals(t, `{"Name":"a"}`, scripted{Name: "a"})
	marshals(t, `{"Name":"a"}`, scripted{"a", func() ([]byte, error) { return nil, errors.New("no") }})
	marshals(t, `{"a":300}`, map[string]any{"a": hundreds(300)})
	marshals(t, `[300]`, []any{hundreds(300)})
	marshals[any](t, `300`, hundreds(300))
	marshals[any](t, `null`, nil)
}

func TestMarshalCallsSkippedMethods(t *testing.T) {
	t.Parallel()
	ten := *big.NewInt(10)
	marshals(t, `{"Z":{"Token":"t"},"A":10,"H":3}`, struct {
		Z redacted
		A big.Int
		H hundreds
	}{redacted{"t"}, ten, 300})
	marshals(t, `{"a":[10],`+string(quote("\xff"))+`:10}`, map[string]any{"a": []any{ten}, "\xff": ten})
	marshals[any](t, `10`, ten)
}

// Its method would drop Currency silently, whereas this cannot be read back, which is reported.
func TestMarshalDoesNotCallAPromotedMethod(t *testing.T) {
	t.Parallel()
	type price struct {
		big.Int
		Currency string
	}
	marshals(t, `{"Currency":"EUR"}`, price{*big.NewInt(10), "EUR"})
}
