package tests

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemsql"
)

// appendsOnly has a method that Go 1.26 did not call, so that version encoded every value as {}.
type appendsOnly struct{ cents int }

func (a appendsOnly) AppendText(b []byte) ([]byte, error) { return fmt.Append(b, a.cents), nil }

func TestMarkerThatGo126ComparedInPartRunsNothing(t *testing.T) {
	onEach(t, func(t *testing.T, d *database) {
		stored, input := json.RawMessage(`{"Amount":{}}`), struct{ Amount appendsOnly }{appendsOnly{5}}
		first, err := idemsql.DoTx(t.Context(), host(t), d.DB, keyOf("k"), stored, insert("k"))
		require.NoError(t, err)

		for _, opts := range [][]idem.CallOption{nil, {idem.WithRerunOnChange()}, {idem.WithKeepFailure()}} {
			g := host(t, everythingUnknown) // it has no record, so the marker decides
			for range 2 {
				_, err = idemsql.DoTx(t.Context(), g, d.DB, keyOf("k"), input, mustNotRun(t), opts...)
				require.ErrorIs(t, err, idem.ErrInvalidInput)
				require.ErrorContains(t, err, "remove the method AppendText")
			}
			again, err := idemsql.DoTx(t.Context(), g, d.DB, keyOf("k"), stored, mustNotRun(t), opts...)
			require.NoError(t, err)
			require.Equal(t, first.Value, again.Value)
		}
		require.Equal(t, 1, d.count("orders"))
	})
}
