package guard_test

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
)

func TestNamesThatCannotBeCheckedCompareTheWholeInput(t *testing.T) {
	t.Parallel()
	type line struct{ Price int }
	type cart struct {
		Lines map[string]line
		Extra any
		Raw   json.RawMessage
	}
	priced := func(price int) cart {
		return cart{map[string]line{"tea": {price}}, line{price}, fmt.Appendf(nil, `{"Price":%d}`, price)}
	}
	for _, name := range []string{"Lines.tea.Prize", "Extra.Prize", "Raw.Prize"} {
		g, misspelled := memoryGuard(t), idem.WithCompareFields(name)
		_, err := idem.Do(t.Context(), g, order, priced(1), returns(1, nil), misspelled)
		require.NoError(t, err, name)
		_, err = idem.Do(t.Context(), g, order, priced(2), mustNotRun[int](t), misspelled)
		require.ErrorIs(t, err, idem.ErrMismatch, name)
	}
}

func TestInputWithoutComparedFields(t *testing.T) {
	t.Parallel()
	type object = map[string]int
	type purchase struct {
		Coupon string `json:"coupon,omitempty"`
		Sent   int    `json:"sent"`
	}
	for name, c := range map[string]struct {
		first, second any
		later         string // the compared field of the second call
		want          idem.Action
	}{
		"identical":         {object{"sum": 1}, object{"sum": 1}, "coupon", idem.ActionReplay},
		"ignored differs":   {object{"sum": 1, "try": 1}, object{"sum": 1, "try": 2}, "coupon", idem.ActionReplay},
		"other differs":     {object{"sum": 1}, object{"sum": 2}, "coupon", ""},
		"first is empty":    {object{}, object{"sum": 2}, "coupon", ""},
		"field appears":     {object{"sum": 1}, object{"sum": 1, "coupon": 1}, "coupon", idem.ActionRerun},
		"field disappears":  {object{"sum": 1, "coupon": 1}, object{"sum": 1}, "coupon", idem.ActionRerun},
		"name is corrected": {object{"sum": 1, "sent": 1}, object{"sum": 1, "sent": 2}, "sum", idem.ActionReplay},
		"omitempty":         {purchase{Sent: 1}, purchase{Sent: 2}, "coupon", idem.ActionReplay},
	} {
		t.Run(name, func(t *testing.T) {
			g, opts := memoryGuard(t), []idem.CallOption{idem.WithRerunOnChange(), idem.WithCompareFields("coupon")}
			if _, isMap := c.first.(object); isMap {
				opts = append(opts, idem.WithIgnoreFields("try"))
			}
			_, err := idem.Do(t.Context(), g, order, c.first, returns(1, nil), opts...)
			require.NoError(t, err)
			res, err := idem.Do(t.Context(), g, order, c.second, returns(2, nil), append(opts, idem.WithCompareFields(c.later))...)
			if c.want == "" {
				require.ErrorIs(t, err, idem.ErrMismatch)
				return
			}
			require.NoError(t, err)
			require.Equal(t, c.want == idem.ActionReplay, res.Replayed)
		})
	}
}

func TestLossyInputWithoutComparedFields(t *testing.T) {
	t.Parallel()
	g, misspelled := memoryGuard(t), idem.WithCompareFields("amuont")
	input := map[string]any{"amount": withUnexported{}}
	_, err := idem.Do(t.Context(), g, order, input, mustNotRun[int](t), misspelled)
	require.ErrorIs(t, err, idem.ErrInvalidInput)

	// Releases stored every input without the compared fields as an empty object.
	_, err = idem.Do(t.Context(), g, order, struct{}{}, returns(1, nil))
	require.NoError(t, err)
	_, err = idem.Do(t.Context(), g, order, input, mustNotRun[int](t), misspelled, idem.WithRerunOnChange())
	require.NoError(t, err)
}
