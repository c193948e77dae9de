package cli

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// TestManual has troff read the pages, which must show every command with its flags and complain of nothing.
func TestManual(t *testing.T) {
	needs.Page(t)
	t.Parallel()
	needs.Programs(t, "groff")
	dir := t.TempDir()
	require.NoError(t, WriteManual(dir))
	show := func(page string) string {
		cmd := exec.CommandContext(t.Context(), "groff", "-man", "-Tutf8", "-Kutf8", "-P-c", "-P-b", "-P-u", "-ww", "-rLL=200n", filepath.Join(dir, page))
		var complaints strings.Builder
		cmd.Stderr = &complaints
		text, err := cmd.Output()
		require.NoError(t, err)
		require.Empty(t, complaints.String(), page)
		return string(text)
	}
	root := newRootCommand(&app.App{})
	for name, cmd := range commands(root) {
		if name == "help" || name == "completion" {
			continue
		}
		text := show("idemctl-" + strings.ReplaceAll(name, " ", "-") + ".1")
		for _, flag := range append(flagNames(cmd), "--lock-timeout") {
			require.Contains(t, text, flag, name)
		}
		for _, line := range strings.Split(cmd.Example, "\n") {
			require.Contains(t, text, strings.TrimSpace(line), "an example must be one that can be copied")
		}
	}
	require.Contains(t, show("idemctl.1"), "XDG_STATE_HOME")
	pages, err := os.ReadDir(dir)
	require.NoError(t, err)
	for _, page := range pages {
		require.NotContains(t, show(page.Name()), "`", page.Name())
	}
}
