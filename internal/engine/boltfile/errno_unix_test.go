//go:build unix

package boltfile

import (
	"errors"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOnlyLackOfSpaceCountsAsFull(t *testing.T) {
	t.Parallel()
	for errno, full := range map[syscall.Errno]bool{
		syscall.ENOSPC: true, syscall.EDQUOT: true, syscall.EFBIG: true, syscall.EIO: false, syscall.EROFS: false, syscall.EPERM: false,
	} {
		for _, step := range []string{"file resize error: truncate x.db: ", "file sync error: sync x.db: "} {
			err := withErrno(errors.New(step + errno.Error()))
			require.EqualError(t, err, step+errno.Error())
			require.Equal(t, full, isNoSpace(err), err)
			if errno != syscall.EIO {
				require.Equal(t, err, Explain(err))
				continue
			}
			require.ErrorIs(t, Explain(err), errno)
			require.EqualError(t, Explain(Explain(err)), step+"input/output error; check the disk and the system log, then try again")
		}
	}
}
