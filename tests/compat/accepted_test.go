package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const changelog = `## Unreleased
- Colours are new.
### Upgrade steps
Read them all.
- The mode is
  a number.
#### Jobs
- The size is positive.
### Fixes
- The name is kept.
`

func TestAccepted(t *testing.T) {
	known, err := parseAccepted("# comment\r\n\r\n"+`mode => "mode is a number"`+"\r\n"+`ExampleSize :: prints \d+ => "size is positive"`, changelog)
	require.NoError(t, err)
	found := []difference{{name: "mode"}, {name: "ExampleSize", failure: "prints 1"}}
	require.Empty(t, judge(found, known))
	require.Equal(t, []string{acceptedFile + ":4: there is no such difference: remove the line"}, judge(found[:1], known))
	require.Equal(t, []string{"modes\n\twhy", "mode :: prints 1", "ExampleSize :: prints nil"}, judge(append(found,
		difference{name: "modes", detail: "why"},
		difference{name: "mode", failure: "prints 1"},
		difference{name: "ExampleSize", failure: "prints nil"},
	), known))

	for line, want := range map[string]string{
		`mode`:                         "WORDS OF AN UPGRADE STEP",
		`mode => corrected: no need`:   "WORDS OF AN UPGRADE STEP",
		`mode => ""`:                   "WORDS OF AN UPGRADE STEP",
		`mode( => "mode"`:              "missing closing )",
		`.* => "mode"`:                 "matches everything",
		`lost: .* => "mode"`:           "matches everything",
		`mode :: .* => "mode"`:         "matches everything",
		`mode => "Colours are new"`:    "has no entry",
		`mode => "Read them all"`:      "has no entry",
		`mode => "The name is kept"`:   "has no entry",
		`mode => "number. - The size"`: "has no entry",
	} {
		_, err := parseAccepted(line, changelog)
		require.ErrorContains(t, err, want, line)
	}
}

func TestOwnNames(t *testing.T) {
	for change, own := range map[string]bool{
		"MODULE: StoreCause: removed":                              true,
		"MODULE: (*Attempt).Detach: removed":                       true,
		`lost: MODULE/outbox.Settings.Next is "next" in JSON`:      true,
		"MODULE/admin: (*Client).Get: removed":                     false,
		"MODULE/admin: Internals: removed":                         false,
		"MODULE/admin: removed":                                    false,
		"MODULE/outbox: Describe: removed":                         false,
		"MODULE/admin: Record: changed from Internal to something": false,
	} {
		require.Equal(t, own, concernsOwnName(strings.Replace(change, "MODULE", "github.com/idembolt/idem", 1)), change)
	}
}
