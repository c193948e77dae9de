package repo_test

import (
	"os/exec"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/testkit/needs"
)

// A variable that is declared with the type error, or a struct that embeds it, makes go doc take
// error for a type of the package. A function that returns both then belongs to neither.
func TestDocumentationListsTheConstructors(t *testing.T) {
	enterRoot(t)
	needs.Programs(t, "go")
	t.Parallel()
	out, err := exec.CommandContext(t.Context(), "go", "doc", ".", "Guard").CombinedOutput()
	require.NoError(t, err, string(out))
	for _, name := range []string{"New", "Open", "OpenShared", "Start"} {
		require.Contains(t, string(out), "\nfunc "+name+"(")
	}
}
