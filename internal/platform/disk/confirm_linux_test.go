package disk_test

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/platform/disk"
)

// cachedFile returns a file that is open for reading, and a part of its content that is not aligned.
func cachedFile(t *testing.T) (f *os.File, part []byte, offset int64) {
	t.Helper()
	path, content := filepath.Join(t.TempDir(), "file"), bytes.Repeat([]byte("0123456789"), 1000)
	require.NoError(t, os.WriteFile(path, content, 0o600))
	f, err := os.Open(path)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, f.Close()) })
	return f, content[4001:], 4001
}

func TestConfirmWritesNothingThatTheDiskHas(t *testing.T) {
	t.Parallel()
	f, part, offset := cachedFile(t)
	rewritten, err := disk.Calls{}.Confirm(f, false, part, offset)
	require.NoError(t, err)
	require.False(t, rewritten)
	_, err = f.ReadAt(make([]byte, 3), 1)
	require.NoError(t, err, "the handle is left in direct mode")
}

func TestConfirm(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name                     string
		writable, lost           bool
		writeErr, readErr, fails error
		calls                    string
	}{
		{name: "writer", writable: true, calls: "write sync "},
		{name: "writer on a full disk", writable: true, writeErr: syscall.ENOSPC, calls: "write sync "},
		{name: "writer on a full disk, lost", writable: true, lost: true, writeErr: syscall.ENOSPC, fails: syscall.ENOSPC, calls: "write sync write "},
		{name: "reader", calls: "sync "},
		{name: "reader, lost", lost: true, calls: "sync write sync "},
		{name: "reader, unreadable sector", readErr: syscall.EIO, calls: "sync write sync "},
		{name: "reader without permission, lost", lost: true, writeErr: syscall.EACCES, fails: syscall.EACCES, calls: "sync write "},
		{name: "reader without direct reads", lost: true, readErr: errors.ErrUnsupported, calls: "sync "},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			f, part, offset := cachedFile(t)
			calls := ""
			_, err := disk.Calls{
				WriteAt: func(_ *os.File, b []byte, _ int64) (int, error) { calls += "write "; return len(b), tt.writeErr },
				Sync:    func(*os.File) error { calls += "sync "; return nil },
				ReadStored: func(_ *os.File, b []byte, _ int64) error {
					if !tt.lost {
						copy(b, part)
					}
					return tt.readErr
				},
			}.Confirm(f, tt.writable, part, offset)
			require.ErrorIs(t, err, tt.fails)
			require.Equal(t, tt.calls, calls)
		})
	}
}
