package disk_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/platform/disk"
)

// TestRemoveLeftovers: only what was begun for this path goes, whatever else lies beside it.
func TestRemoveLeftovers(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "a [b] *.db")
	first, second := disk.TemporaryName(path), disk.TemporaryName(path)
	require.NotEqual(t, first, second)
	others := []string{
		path, path + "-wal", path + ".idem-new-", first + "0", first[:len(first)-1],
		disk.TemporaryName(filepath.Join(filepath.Dir(path), "b.db")),
		disk.TemporaryName(path + "-wal"),
	}
	nested := disk.TemporaryName(first)
	for _, name := range append([]string{first, second, nested}, others...) {
		require.NoError(t, os.WriteFile(name, nil, 0o600))
	}
	disk.RemoveLeftovers(path)
	require.NoFileExists(t, first)
	require.NoFileExists(t, second)
	require.NoFileExists(t, nested)
	for _, name := range others {
		require.FileExists(t, name)
	}
	disk.RemoveLeftovers(filepath.Join(path, "no directory")) // is no reason to fail
}

// TestSync: a file can be made durable by who has not written it, and may only read it.
func TestSync(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "x")
	require.NoError(t, os.WriteFile(path, []byte("x"), 0o600))
	require.NoError(t, disk.SyncDir(filepath.Dir(path)))
	f, err := os.Open(path)
	require.NoError(t, err)
	require.NoError(t, disk.SyncData(f))
	require.NoError(t, disk.SyncReadOnly(f))
	require.NoError(t, f.Close())
	require.Error(t, disk.SyncData(f))
	require.ErrorIs(t, disk.SyncReadOnly(f), os.ErrClosed)
}
