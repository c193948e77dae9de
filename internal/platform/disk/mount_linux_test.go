package disk

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// tests/store covers files that are bind mounts, which need a mount namespace.
func TestIsMountPoint(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "file"), nil, 0o600))
	require.NoError(t, os.Symlink("/proc", filepath.Join(dir, "link")))
	for path, want := range map[string]bool{
		"/proc":                            true,
		filepath.Join(dir, "file"):         false,
		filepath.Join(dir, "missing"):      false,
		filepath.Join(dir, "link"):         false,
		filepath.Join(dir, "link", "self"): false,
	} {
		require.Equal(t, want, IsMountPoint(path), path)
		require.Equal(t, want, hasOwnMountID(path), path)
	}
}
