package tests

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/testkit/needs"
)

// A script skips the lines whose [exec:NAME] condition fails. CI must not.
func TestProgramsOfScripts(t *testing.T) {
	scripts, err := filepath.Glob("testdata/script/*.txtar")
	require.NoError(t, err)
	condition := regexp.MustCompile(`\[!?exec:([^]]+)]`)
	var programs []string
	for _, script := range scripts {
		text, err := os.ReadFile(script)
		require.NoError(t, err)
		for _, m := range condition.FindAllStringSubmatch(string(text), -1) {
			programs = append(programs, m[1])
		}
	}
	require.Contains(t, programs, "sh")
	slices.Sort(programs)
	needs.Programs(t, slices.Compact(programs)...)
}
