//go:build unix

package repo_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/testkit/needs"
)

func TestReleaseNotes(t *testing.T) {
	enterRoot(t)
	needs.Programs(t, "bash", "perl")
	t.Parallel()
	script, err := os.ReadFile(".ci/release-notes")
	require.NoError(t, err)
	const (
		released   = "## v1.2.30\n\n- Later.\n\n## v1.2.3\n\n- New.\n\n## 3b4a6536\n\n- Old.\n"
		unreleased = "## Unreleased\n\n- Next.\n\n" + released
		base       = "https://github.com/idembolt/idem/blob/v1.2.3/"
	)
	for name, c := range map[string]struct{ version, changelog, upgrading, readme, notes, failure string }{
		"release":            {version: "v1.2.3", changelog: released, notes: "- New.\n"},
		"prerelease":         {version: "v1.3.0-rc.1", changelog: unreleased, notes: "- Next.\n"},
		"missing section":    {version: "v1.3.0", changelog: unreleased, failure: "no text under '## v1.3.0'"},
		"empty section":      {version: "v1.3.0", changelog: "## v1.3.0\n \n" + released, failure: "no text under '## v1.3.0'"},
		"unreleased changes": {version: "v1.2.3", changelog: unreleased, failure: "CHANGELOG.md:1:"},
		"unreleased formats": {version: "v1.2.3", changelog: released, upgrading: "| Unreleased | 3 |", failure: "upgrading.md:1:"},
		"not published":      {version: "v1.2.3", changelog: released, readme: "The module is not published yet.", failure: "README.md:1:"},
		"links": {
			version:   "v1.2.3",
			changelog: "## v1.2.3\n[`a`](docs/a.md#x) [b](#b) [c](https://example.com) `Do[T](ctx)`\n",
			notes:     "[`a`](" + base + "docs/a.md#x) [b](" + base + "CHANGELOG.md#b) [c](https://example.com) `Do[T](ctx)`\n",
		},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			require.NoError(t, os.CopyFS(dir, fstest.MapFS{
				".ci/release-notes": {Data: script},
				"CHANGELOG.md":      {Data: []byte(c.changelog)},
				"README.md":         {Data: []byte(c.readme)},
				"docs/upgrading.md": {Data: []byte(c.upgrading)},
			}))
			cmd := exec.CommandContext(t.Context(), "bash", filepath.Join(dir, ".ci/release-notes"), c.version)
			cmd.Env = []string{"PATH=" + os.Getenv("PATH")}
			out, err := cmd.CombinedOutput()
			if c.failure != "" {
				require.Error(t, err)
				require.Contains(t, string(out), c.failure)
				return
			}
			require.NoError(t, err, "%s", out)
			require.Equal(t, c.notes, string(out))
		})
	}
}
