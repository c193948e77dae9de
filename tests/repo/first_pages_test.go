package repo_test

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/testkit/needs"
)

// An interactive zsh, which is the shell of a Mac, passes a comment to the command as arguments.
func TestFirstPagesWorkInZsh(t *testing.T) {
	enterRoot(t)
	needs.Markdown(t)
	t.Parallel()
	block, comment := regexp.MustCompile("(?s)```sh\n(.*?)```"), regexp.MustCompile(`(?m)(^|\s)#.*`)
	const option = "setopt interactive_comments"
	for page, mayComment := range map[string]bool{
		"README.md": false, "README.zh-CN.md": false, "docs/quickstart.md": false, "docs/zh/quickstart.md": false,
		"docs/tool.md": false, "docs/zh/tool.md": false, "docs/service.md": false, "docs/zh/service.md": false,
		"docs/jobs.md": false, "docs/zh/jobs.md": false, "docs/recipes.md": true, "docs/zh/recipes.md": true,
	} {
		text, err := os.ReadFile(page)
		require.NoError(t, err)
		before := string(text)
		if mayComment {
			before, _, _ = strings.Cut(before, option)
		}
		require.Regexp(t, block, string(text), page)
		for _, commands := range block.FindAllStringSubmatch(before, -1) {
			assert.Empty(t, comment.FindAllString(commands[1], -1), "%s has a comment before any %q", page, option)
		}
	}
}
