package repo_test

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/testkit/needs"
)

// TestCoreNeedsNoCgo checks that importing the root package leaves a program statically linked under a plain go build.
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
			for _, imported := range fields[1:] {
				// x/sys/windows imports net, which needs no cgo there.
				if imported == "C" || imported == "runtime/cgo" || imported == "net" && fields[0] != "golang.org/x/sys/windows" {
					t.Errorf("%s: %s imports %s, so programs that use idem need the C library", goos, fields[0], imported)
				}
			}
		}
	}
}
