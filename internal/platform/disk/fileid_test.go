package disk

import (
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSame(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	path, other := filepath.Join(dir, "file"), filepath.Join(dir, "other")
	f, err := os.Create(path)
	require.NoError(t, err)
	_, err = f.WriteString("four")
	require.NoError(t, err)
	opened, err := IDOf(f)
	require.NoError(t, err)
	require.EqualValues(t, 4, opened.Size)

	at := func(path string) FileID {
		t.Helper()
		file, err := IDAt(path)
		require.NoError(t, err)
		return file
	}
	require.True(t, opened.Same(at(path)))
	require.NoError(t, f.Close()) // Windows renames nothing that is open
	require.NoError(t, os.Rename(path, other))
	require.True(t, opened.Same(at(other)), "its name does not matter")
	_, err = IDAt(path)
	require.ErrorIs(t, err, fs.ErrNotExist)

	require.NoError(t, os.WriteFile(path, []byte("four"), 0o600))
	require.False(t, opened.Same(at(path)))
}

// TestWithoutIdentity is what is left where only os.Lstat can be asked.
func TestWithoutIdentity(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	a, err := of(os.Lstat(dir))
	require.NoError(t, err)
	b, err := of(os.Lstat(dir))
	require.NoError(t, err)
	require.True(t, a.Same(b))
	b, err = of(os.Lstat(filepath.Dir(dir)))
	require.NoError(t, err)
	require.False(t, a.Same(b))
}
