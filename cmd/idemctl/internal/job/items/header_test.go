package items

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestRowsAboveTheHeader(t *testing.T) {
	const table = "id,name,email\nx9,B,b@x\n"
	for _, text := range []string{"1001,Ada,a@x\n" + table, "1001,Ada,\n" + table, "1001,,a@x\n" + table, "1,\"A\nB\",a@x\n" + table, "1001\nid\nx9\n"} {
		got, err := commands(t, text, "{id}", "x", "{id}")
		require.ErrorContains(t, err, "the header is below line 1", text)
		require.Empty(t, got)
	}
	for _, text := range []string{"Customers,,\n,,\n" + table, "Customers\n" + table, "sep=,\nid\nx9\n"} {
		got, err := commands(t, text, "{id}", "x", "{id}")
		require.NoError(t, err, text)
		require.Equal(t, []string{"x9: x9"}, got)
	}
}

func TestNamesThatOnlyResembleAColumn(t *testing.T) {
	const table = "id,Price ($)\n1,5\n"
	for name, problem := range map[string]string{"{Price (€)}": "there is no column", "{2}": "columns are named"} {
		_, err := commands(t, table, "{id}", "x", name)
		require.ErrorContains(t, err, problem)
	}
	got, err := commands(t, table, "{id}", "x", "{price}")
	require.NoError(t, err)
	require.Equal(t, []string{"1: 5"}, got)
}
