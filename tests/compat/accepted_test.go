package main

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAccepted(t *testing.T) {
	parse := func(text string) ([]accepted, error) {
		return parseAccepted(text, "## Mode\n", []string{"v1", "v2", "v3"})
	}
	known, err := parse("# comment\r\n\r\nv1,v2 mode => conflict: Mode\r\nv3 size \\d => corrected: it was negative\r\n")
	require.NoError(t, err)
	require.Empty(t, judge("v2", []difference{{name: "mode"}}, known, true))
	require.Empty(t, judge("v3", []difference{{name: "size 1"}, {name: "size 2"}}, known, true))
	require.Equal(t, []string{"v1 modes\nwhy", "v1 size 1"}, judge("v1", []difference{{name: "mode"}, {"modes", "why"}, {name: "size 1"}}, known, true))
	require.Equal(t, []string{acceptedFile + ":3: v1 has no such difference: remove it"}, judge("v1", nil, known, true))
	require.Empty(t, judge("v1", nil, known, false))

	for line, want := range map[string]string{
		"v1 mode":                    "RELEASES PATTERN",
		"v1 mode => faster: no need": "RELEASES PATTERN",
		"v1 mode => corrected: ":     "RELEASES PATTERN",
		"v1 mode( => conflict: Mode": "missing closing )",
		"v0 mode => conflict: Mode":  "not in .ci/releases",
		"v3 mode => conflict: Mode":  "the newest release wins",
		"v1 mode => conflict: Modes": `no heading "Modes"`,
	} {
		_, err := parse(line)
		require.ErrorContains(t, err, want, line)
	}
}
