package repo_test

import (
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/testkit/needs"
)

// TestCoreNeedsNoCgo checks that, without cgo, a program that imports the root package is static.
func TestCoreNeedsNoCgo(t *testing.T) {
	enterRoot(t)
	needs.Programs(t, "go")
	t.Parallel()
	for _, goos := range []string{"linux", "darwin", "windows"} {
		cmd := exec.CommandContext(t.Context(), "go", "list", "-deps", "-f", `{{.ImportPath}} {{join .Imports " "}}`, ".")
		cmd.Env = append(os.Environ(), "GOOS="+goos, "CGO_ENABLED=1")
		out, err := cmd.Output()
		require.NoError(t, err)
		require.Contains(t, string(out), "\n"+mayLink[0]+" ")
		for line := range strings.Lines(string(out)) {
			fields := strings.Fields(line)
			// Package net has a resolver in Go, which it uses under CGO_ENABLED=0.
			if fields[0] != "net" && fields[0] != "runtime/cgo" && slices.Contains(fields[1:], "C") {
				t.Errorf("%s: %s uses cgo, so programs that use idem need the C library", goos, fields[0])
			}
			if fields[0] == "net/http" {
				t.Errorf("%s: the root package links net/http, which makes every program larger", goos)
			}
		}
	}
}
