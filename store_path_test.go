package idem_test

import (
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
)

func TestStorePath(t *testing.T) {
	home, state := t.TempDir(), t.TempDir()
	t.Setenv("HOME", home)
	t.Setenv("IDEM_DB", filepath.Join(home, "other.db"))
	t.Chdir(t.TempDir())
	usual := filepath.Join(home, ".local", "state")
	for variable, base := range map[string]string{"": usual, "relative": usual, state: state} {
		t.Setenv("XDG_STATE_HOME", variable)
		path, err := idem.StorePath("invite")
		require.NoError(t, err)
		require.Equal(t, filepath.Join(base, "invite", "invite.db"), path)
		info, err := os.Stat(filepath.Dir(path))
		require.NoError(t, err)
		if runtime.GOOS != "windows" {
			require.EqualValues(t, 0o700, info.Mode().Perm())
		}
	}

	for _, name := range []string{"", ".", "..", "./invite", "a/b", `a\b`, home} {
		_, err := idem.StorePath(name)
		require.ErrorIs(t, err, idem.ErrInvalidInput, name)
	}

	t.Setenv("XDG_STATE_HOME", "")
	t.Setenv("HOME", "relative")
	_, err := idem.StorePath("invite")
	require.ErrorContains(t, err, "not an absolute path")
}
