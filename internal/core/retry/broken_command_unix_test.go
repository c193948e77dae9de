//go:build unix

package retry_test

import (
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
)

func TestCommands(t *testing.T) {
	for script, want := range map[string]idem.Outcome{
		"kill -KILL $$": unknown, "exit 124": unknown, "exit 129": unknown, "exit 137": unknown, "exit 159": unknown,
		"exit 1": nothing, "exit 125": nothing, "exit 128": nothing, "exit 160": nothing, "exit 255": nothing,
	} {
		err := exec.CommandContext(t.Context(), "sh", "-c", script).Run()
		require.Error(t, err)
		require.Equal(t, want, idem.Classify(err), script)
	}
	require.Equal(t, nothing, idem.Classify(exec.CommandContext(t.Context(), filepath.Join(t.TempDir(), "absent")).Run()))
}
