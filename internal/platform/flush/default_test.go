//go:build unix

package flush

import (
	"io/fs"
	"os"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestDefaultReportsOnlyWriteErrors(t *testing.T) {
	for cause, fails := range map[syscall.Errno]bool{
		syscall.EIO: true, syscall.ENOSPC: true, syscall.EROFS: true,
		syscall.ENOSYS: false, syscall.EINVAL: false, syscall.EPERM: false, syscall.ESTALE: false,
	} {
		v := make(heldVolume, 1)
		v <- os.NewSyscallError("syncfs", cause)
		g := newDefault(func(string) (volume, error) { return v, nil })
		require.NoError(t, g.Open())
		g.Flush(false)
		require.Len(t, v, 1, "a command that wrote nothing needs no flush")
		g.Flush(true)
		require.Empty(t, v)
		require.Equal(t, fails, g.Err() != nil, cause)
	}
}

func TestDefaultNeedsNoDirectory(t *testing.T) {
	g := newDefault(func(string) (volume, error) { return nil, fs.ErrPermission })
	defer g.Close()
	require.NoError(t, g.Open())
	g.Flush(true)
	require.NoError(t, g.Err())
}
