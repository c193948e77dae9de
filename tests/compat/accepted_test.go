package main

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAccepted(t *testing.T) {
	parse := func(text string) ([]accepted, error) {
		return parseAccepted(text, "## Mode\n- The mode is\n  a number.\n## Size\n- It is positive.\n", []string{"v1", "v2", "v3"})
	}
	known, err := parse("# comment\r\n\r\nv1,v2 mode => conflict: Mode\r\nv3 size \\d => corrected: it was negative\r\n")
	require.NoError(t, err)
	require.Empty(t, judge("v2", []difference{{name: "mode"}}, known, true))
	require.Empty(t, judge("v3", []difference{{name: "size 1"}, {name: "size 2"}}, known, true))
	require.Equal(t, []string{"v1 modes\nwhy", "v1 size 1"}, judge("v1", []difference{{name: "mode"}, {name: "modes", detail: "why"}, {name: "size 1"}}, known, true))
	require.Equal(t, []string{acceptedFile + ":3: v1 has no such difference: remove it"}, judge("v1", nil, known, true))
	require.Empty(t, judge("v1", nil, known, false))

	known, err = parse(`v3 TestMode :: got \d+ => changed: Mode, "mode is a number"` + "\nv3 TestSize => corrected: it was negative")
	require.NoError(t, err)
	require.Equal(t, []string{"v3 TestMode :: got nil", "v3 TestSize :: got 1"}, judge("v3", []difference{
		{name: "TestMode", failure: "got 384"}, {name: "TestMode", failure: "got nil"}, {name: "TestSize", failure: "got 1"},
	}, known, false))

	for line, want := range map[string]string{
		"v1 mode":                                    "RELEASES NAME",
		"v1 mode => faster: no need":                 "RELEASES NAME",
		"v1 mode => corrected: ":                     "RELEASES NAME",
		"v1 mode( => conflict: Mode":                 "missing closing )",
		"v0 mode => conflict: Mode":                  "not in .ci/releases",
		"v3 mode => conflict: Mode":                  "the newest release wins",
		"v1 mode => conflict: Modes":                 `no heading "Modes"`,
		"v1 mode :: .* => conflict: Mode":            "matches every failure",
		"v1 mode => changed: Mode":                   "cite the entry",
		`v1 mode => changed: Mode, "It is positive"`: "has no entry",
	} {
		_, err := parse(line)
		require.ErrorContains(t, err, want, line)
	}
}
