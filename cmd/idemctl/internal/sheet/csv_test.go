package sheet

import (
	"bytes"
	"encoding/csv"
	"testing"

	"github.com/stretchr/testify/require"
)

func FuzzSplitRow(f *testing.F) {
	f.Add("a\r\n\"b\",\r", ` "`)
	f.Fuzz(func(t *testing.T, a, b string) {
		want := []string{"k", a, b}
		var written bytes.Buffer
		require.NoError(t, csv.NewWriter(&written).WriteAll([][]string{want}))
		in := NewReader(&written, "")
		first, _ := in.Next()
		got, err := in.splitRow(first, ",", in.Next)
		require.NoError(t, err)
		require.Equal(t, want, got)
	})
}
