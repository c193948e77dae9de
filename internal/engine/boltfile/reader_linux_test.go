package boltfile_test

import (
	"os"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestReadersLockEndsWithClose: a process that is just being started has the files of this one, and with them the locks that nobody gives
// back.
func TestReadersLockEndsWithClose(t *testing.T) {
	t.Parallel()
	path := newPath(t)
	require.NoError(t, open(t, path, config()).Close())
	c := config()
	c.ReadOnly = true
	reader := open(t, path, c)
	resolved, err := filepath.EvalSymlinks(path) // /proc shows resolved paths
	require.NoError(t, err)
	files, err := os.ReadDir("/proc/self/fd")
	require.NoError(t, err)
	inherited := 0
	for _, f := range files {
		if target, _ := os.Readlink(filepath.Join("/proc/self/fd", f.Name())); target != resolved {
			continue
		}
		fd, err := strconv.Atoi(f.Name())
		require.NoError(t, err)
		fd, err = syscall.Dup(fd)
		require.NoError(t, err)
		defer syscall.Close(fd)
		inherited++
	}
	require.Positive(t, inherited)
	require.NoError(t, reader.Close())
	require.NoError(t, open(t, path, config()).Close())
}
