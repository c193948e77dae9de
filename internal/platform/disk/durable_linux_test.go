package disk_test

import (
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/platform/disk"
)

// TestSyncRefused: a pipe refuses to be synced, as a read-only file system does. Only who may
// not write can live with that.
func TestSyncRefused(t *testing.T) {
	t.Parallel()
	r, w, err := os.Pipe()
	require.NoError(t, err)
	defer r.Close()
	defer w.Close()
	require.ErrorIs(t, disk.SyncData(w), syscall.EINVAL)
	require.NoError(t, disk.SyncReadOnly(r))
	require.ErrorIs(t, disk.SyncDir(filepath.Join(t.TempDir(), "gone")), fs.ErrNotExist)
}
