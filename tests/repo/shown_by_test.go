package repo_test

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/testkit/needs"
)

var linkToTest = regexp.MustCompile(`\[(Test\w+)\]\(([^)]*)\)`)

// TestDocumentsNameTests: where a page says which test shows a promise, the test is where the link leads.
func TestDocumentsNameTests(t *testing.T) {
	enterRoot(t)
	needs.Markdown(t)
	t.Parallel()
	found := 0
	require.NoError(t, filepath.WalkDir(".", func(page string, _ fs.DirEntry, err error) error {
		if err != nil || filepath.Ext(page) != ".md" {
			return err
		}
		text, err := os.ReadFile(page)
		if err != nil {
			return err
		}
		for _, link := range linkToTest.FindAllStringSubmatch(string(text), -1) {
			found++
			file := filepath.Join(filepath.Dir(page), filepath.FromSlash(link[2]))
			source, err := os.ReadFile(file)
			if err != nil || !strings.Contains(string(source), "\nfunc "+link[1]+"(t *testing.T)") {
				t.Errorf("%s says that %s is in %s, where it is not: %v", page, link[1], file, err)
			}
		}
		return nil
	}))
	require.NotZero(t, found)
}

// TestFaultsAreShown: each fault of a server in docs/cluster.md has a test.
func TestFaultsAreShown(t *testing.T) {
	enterRoot(t)
	needs.Markdown(t)
	t.Parallel()
	page, err := os.ReadFile(filepath.Join("docs", "cluster.md"))
	require.NoError(t, err)
	_, faults, found := strings.Cut(string(page), "| fault | PostgreSQL | Redis | shown by |\n|---|---|---|---|\n")
	require.True(t, found)
	faults, _, _ = strings.Cut(faults, "\n\n")
	for row := range strings.Lines(faults) {
		require.Regexp(t, linkToTest, row)
	}
}
