package cli

import (
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/cmd/idemctl/internal/app"
)

func TestUsageErrorRemovesTheOldResult(t *testing.T) {
	t.Chdir(t.TempDir())
	t.Setenv("HOME", "")
	t.Setenv("USERPROFILE", "")
	for args, removed := range map[string]bool{
		"run --timeout 30 --result-file r -- true":        true,
		"run --timeout= --result-file=r true":             true,
		"run --retension 30d -Z --result-file r -- true":  true,
		"run ---key k --=k --result-file r -- true":       true,
		"run --result-file r --result-file= -- true":      true,
		"run --wait --key k --result-file r -- true":      true,
		"run --timeout 30 s --result-file r -- true":      true,
		"run --nope --result-file r --key":                true,
		"--lock-timeout 3 run -q --result-file r -- true": true,
		"--nope=1 --result-file r run -- true":            true,
		"--nope run --key k --result-file r -- true":      true,
		"run --key k --result-file r -- true":             true, // there is no default store

		"run --nope -- echo --result-file r":             false,
		"run ---nope -- echo --result-file r":            false,
		"run --timeout 30 -q echo --result-file r":       false,
		"--nope run -q echo --result-file r":             false,
		"run --timeout 30 --key --result-file r -- true": false,
		"run --result-file r --nope --result-file s":     false,
		"--nope -- run --result-file r":                  false,
		"ls run --result-file r":                         false,
		"lss run --result-file r":                        false,
	} {
		t.Run(args, func(t *testing.T) {
			require.NoError(t, os.WriteFile("r", []byte(`{"outcome":"executed"}`), 0o600))
			var out strings.Builder
			code := Run(t.Context(), strings.Fields(args), strings.NewReader(""), &out, &out, func(string) string { return "" })
			require.Equal(t, app.ExitUsage, code, out.String())
			if removed {
				require.NoFileExists(t, "r")
			} else {
				require.FileExists(t, "r")
			}
		})
	}
}
