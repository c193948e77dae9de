package repo_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// The manual calls a release by its number, and only the table of Upgrading has its commit.
func TestReleasesHaveNumbers(t *testing.T) {
	enterRoot(t)
	t.Parallel()
	releases, err := os.ReadFile(".ci/releases")
	require.NoError(t, err)
	pages := map[string]string{}
	for _, pattern := range []string{"*.md", "docs/*.md", "docs/*/*.md", "*/README.md"} {
		files, err := filepath.Glob(pattern)
		require.NoError(t, err)
		for _, file := range files {
			text, err := os.ReadFile(file)
			require.NoError(t, err)
			pages[filepath.ToSlash(file)] = string(text)
		}
	}

	const upgrading = "docs/upgrading.md"
	for _, cited := range []string{ // by released pages
		"from-47a5a46c", "from-4e3fd3a2", "from-ecaa7e8e", "from-release-6", "rolling-upgrades", "copied-commands-and-programs",
	} {
		before, after, found := strings.Cut(pages[upgrading], `<a id="`+cited+`">`)
		require.True(t, found, "%s lacks the anchor %s", upgrading, cited)
		pages[upgrading] = before + after
	}
	for i, commit := range strings.Fields(string(releases)) {
		before, after, found := strings.Cut(pages[upgrading], fmt.Sprintf("\n| %d | %s |", i+1, commit))
		require.True(t, found, "add release %d, %s, to the table of %s", i+1, commit, upgrading)
		pages[upgrading] = before + after
		for file, text := range pages {
			require.False(t, strings.Contains(text, commit), "%s names %s: write \"release %d\"", file, commit, i+1)
		}
	}
}
