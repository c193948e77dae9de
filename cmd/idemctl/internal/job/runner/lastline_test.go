package runner

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestLastLineInPiecesOfAnySize(t *testing.T) {
	t.Parallel()
	long := "x" + strings.Repeat("é", 300)
	for output, want := range map[string]string{
		"":                           "",
		" \n\t\r\n":                  "",
		"one\ntwo":                   "two",
		"one\r\n  two words \r\n\n ": "two words",
		"10%\r20%\rdisk full\n":      "disk full",
		"bad \xff byte\n":            "bad \uFFFD byte",
		"one\n" + long + "\n\n":      "x" + strings.Repeat("é", 99) + "…",
		long + "\nshort\n":           "short",
	} {
		for size := 1; size <= len(output)+1; size++ {
			var l lastLine
			for piece := range slices.Chunk([]byte(output), size) {
				l.add(piece)
			}
			require.Equal(t, want, l.String(), "%q in pieces of %d", output, size)
		}
	}
}
