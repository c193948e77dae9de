package durable_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/platform/durable"
)

// TestRemoveLeftovers: only what was begun for this path goes, whatever else lies beside it.
func TestRemoveLeftovers(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "a [b] *.db")
	first, second := durable.TemporaryName(path), durable.TemporaryName(path)
	require.NotEqual(t, first, second)
	others := []string{
		path, path + "-wal", path + ".idem-new-", first + "0", first[:len(first)-1],
		durable.TemporaryName(filepath.Join(filepath.Dir(path), "b.db")),
		durable.TemporaryName(path + "-wal"),
	}
	nested := durable.TemporaryName(first)
	for _, name := range append([]string{first, second, nested}, others...) {
		require.NoError(t, os.WriteFile(name, nil, 0o600))
	}
	durable.RemoveLeftovers(path)
	require.NoFileExists(t, first)
	require.NoFileExists(t, second)
	require.NoFileExists(t, nested)
	for _, name := range others {
		require.FileExists(t, name)
	}
	durable.RemoveLeftovers(filepath.Join(path, "no directory")) // is no reason to fail
}

// TestSync: a file can be made durable by who has not written it, and may only read it.
func TestSync(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "x")
	require.NoError(t, os.WriteFile(path, []byte("x"), 0o600))
	require.NoError(t, durable.SyncDir(filepath.Dir(path)))
	f, err := os.Open(path)
	require.NoError(t, err)
	require.NoError(t, durable.SyncData(f))
	require.NoError(t, durable.SyncReadOnly(f))
	require.NoError(t, f.Close())
	require.Error(t, durable.SyncData(f))
	require.ErrorIs(t, durable.SyncReadOnly(f), os.ErrClosed)
}
