//go:build unix

package disk_test

import (
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/platform/disk"
)

// deploy returns a directory in which current links to releases/1, and latest to releases.
func deploy(t *testing.T) string {
	t.Helper()
	root, err := filepath.EvalSymlinks(t.TempDir())
	require.NoError(t, err)
	require.NoError(t, os.MkdirAll(root+"/releases/1/bin", 0o700))
	require.NoError(t, os.Symlink("releases/1", root+"/current"))
	require.NoError(t, os.Symlink("releases", root+"/latest"))
	return root
}

func TestAbs(t *testing.T) {
	root := deploy(t)
	for _, tt := range []struct{ working, path, want string }{
		{"", "current/a.db", "current/a.db"},
		{"", "current/..a/b..", "current/..a/b.."},
		{"", "current/bin/../a.db", "current/a.db"},
		{"", "latest/../a.db", "a.db"},
		{"", "current/../a.db", "releases/a.db"},
		{"", "current//.././new/a.db", "releases/new/a.db"},
		{"", "current/../../current/../a.db", "releases/a.db"},
		{"", root + "/current/../a.db", "releases/a.db"},
		{"current", "a.db", "current/a.db"},
		{"current", "..", "releases"},
		{"current", "../a.db", "releases/a.db"},
		{"current/bin", "../a.db", "current/a.db"},
		{"current/bin", "../../a.db", "releases/a.db"},
		{"releases/1", "../a.db", "releases/a.db"},
	} {
		t.Chdir(filepath.Join(root, tt.working))
		got, err := disk.AbsPath(tt.path)
		require.NoError(t, err)
		require.Equal(t, filepath.Join(root, tt.want), got, "%s in %q", tt.path, tt.working)
	}
}

func TestResolveStoreAfterMissingDirectory(t *testing.T) {
	t.Parallel()
	root := deploy(t)
	_, err := disk.ResolveStorePath(root + "/missing/../a.db")
	require.ErrorIs(t, err, fs.ErrNotExist)

	require.NoError(t, os.WriteFile(root+"/a.db", nil, 0o600))
	_, err = disk.ResolveStorePath(root + "/missing/../a.db")
	require.ErrorContains(t, err, "opened "+root+"/a.db")
	require.NotErrorIs(t, err, fs.ErrNotExist)
}

func TestResolveStoreWithEarlierEntry(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		create   func(dir, earlier string) error
		rejected bool
	}{
		"nothing":          {func(_, _ string) error { return nil }, false},
		"linked directory": {func(dir, earlier string) error { return os.Symlink(dir, earlier) }, false},
		"symbolic link":    {inNewDirectory(os.Symlink), false},
		"hard link":        {inNewDirectory(os.Link), true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			root := deploy(t)
			require.NoError(t, os.WriteFile(root+"/releases/1/a.db", nil, 0o600))
			require.NoError(t, tt.create(root+"/releases/1", root+"/1"))
			got, err := disk.ResolveStorePath(root + "/current/../1/a.db")
			if tt.rejected {
				require.ErrorContains(t, err, root+"/1/a.db")
				return
			}
			require.NoError(t, err)
			require.Equal(t, root+"/releases/1/a.db", got)
		})
	}
}

func inNewDirectory(link func(from, to string) error) func(dir, earlier string) error {
	return func(dir, earlier string) error {
		if err := os.Mkdir(earlier, 0o700); err != nil {
			return err
		}
		return link(dir+"/a.db", earlier+"/a.db")
	}
}
