//go:build linux

package manual_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/testkit/needs"
)

// TestFeedRecipe gives the recipe a feed whose entries are rejected, edited and dropped.
func TestFeedRecipe(t *testing.T) {
	needs.Markdown(t)
	needs.Page(t)
	needs.Programs(t, "go", "bash", "jq", "flock")
	t.Parallel()
	root, err := filepath.Abs("../..")
	require.NoError(t, err)
	text, err := os.ReadFile(filepath.Join(root, "docs/recipes.md"))
	require.NoError(t, err)
	recipe := regexp.MustCompile(`(?s)cat >feed.sh <<'END'\n.*?\nEND\n`).FindString(string(text))
	require.NotEmpty(t, recipe)
	bin, dir := t.TempDir(), t.TempDir()
	goCommand(t, root, "build", "-o", bin, "./cmd/idemctl")

	page := strings.Join([]string{
		"```sh",
		recipe + `printf '#!/bin/sh\ncat feed\n' >fetch.sh`,
		`printf '#!/bin/sh\n[ "$2" != bad ] && echo "$1 $2" >>posted\n' >post.sh`,
		`chmod +x fetch.sh post.sh`,
		`call() { printf '{"id":"%s","title":"%s"}\n' "$@" >feed && sh feed.sh; }`,
		"call a first b bad c bad d dropped e draft # exit status 1",
		"call a edited e final f sixth # exit status 1",
		"call g seventh # exit status 1",
		"call g seventh",
		"call a again g seventh # exit status 1",
		"call b corrected # exit status 1",
		"rm feed",
		"sh feed.sh # exit status 1",
		"call c corrected",
		"call a first",
		"```",
	}, "\n")
	require.NoError(t, execute(t, page, dir, []string{"PATH=" + bin + ":" + os.Getenv("PATH"), "IDEM_DB=jobs.db"}))
	posted, err := os.ReadFile(filepath.Join(dir, "posted"))
	require.NoError(t, err)
	require.Equal(t, "a first\nd dropped\ne final\nf sixth\ng seventh\nb corrected\nc corrected\n", string(posted))
}
