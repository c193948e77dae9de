//go:build amd64 || arm64

package boltfile_test

import (
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"unsafe"

	"github.com/stretchr/testify/require"
	bolt "go.etcd.io/bbolt"
	"golang.org/x/sys/unix"

	"github.com/idembolt/idem/internal/engine/boltfile"
)

// failCall makes a system call fail on the thread of this test, which ends with it. The runtime's private maps still work.
func failCall(t *testing.T, call uint32, errno unix.Errno) {
	t.Helper()
	const load, callAt, flagsAt = unix.BPF_LD | unix.BPF_W | unix.BPF_ABS, 0, 40 // offsets in struct seccomp_data
	filter := []unix.SockFilter{
		{Code: load, K: callAt},
		{Code: unix.BPF_JMP | unix.BPF_JEQ, K: call, Jf: 4},
		{Code: unix.BPF_JMP | unix.BPF_JEQ, K: unix.SYS_MMAP, Jf: 2},
		{Code: load, K: flagsAt},
		{Code: unix.BPF_JMP | unix.BPF_JSET, K: unix.MAP_SHARED, Jf: 1},
		{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ERRNO | uint32(errno)},
		{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ALLOW},
	}
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	runtime.LockOSThread()
	require.NoError(t, unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0))
	if _, _, err := unix.Syscall(unix.SYS_PRCTL, unix.PR_SET_SECCOMP, unix.SECCOMP_MODE_FILTER, uintptr(unsafe.Pointer(&program))); err != 0 {
		t.Skipf("no seccomp filters here, as under qemu: %v", err)
	}
}

func TestOpenExplainsRejectedMmap(t *testing.T) {
	t.Parallel()
	whole := content(t)
	for name, tt := range map[string]struct {
		call      uint32
		errno     unix.Errno
		explained bool
	}{
		"JFFS2":            {unix.SYS_MMAP, unix.EINVAL, true},
		"shared folder":    {unix.SYS_MMAP, unix.ENODEV, true},
		"no address space": {unix.SYS_MMAP, unix.ENOMEM, false},
		"no locks":         {unix.SYS_FLOCK, unix.EINVAL, false},
	} {
		for _, how := range []string{"create", "write", "read"} {
			t.Run(name+"/"+how, func(t *testing.T) {
				path, c, files := newPath(t), config(), 0
				if c.ReadOnly = how == "read"; how != "create" {
					require.NoError(t, os.WriteFile(path, whole, 0o600))
					files = 1
				}
				failCall(t, tt.call, tt.errno)
				_, err := boltfile.Open(t.Context(), path, c)
				require.ErrorIs(t, err, tt.errno)
				require.ErrorContains(t, err, path+": ")
				for _, text := range []string{"does not support shared memory maps", "put the store on a local file system"} {
					require.Equal(t, tt.explained, strings.Contains(err.Error(), text), err)
				}
				left, err := os.ReadDir(filepath.Dir(path))
				require.NoError(t, err)
				require.Len(t, left, files)
			})
		}
	}
}

func TestOpenExplainsMissingLocks(t *testing.T) {
	t.Parallel()
	whole := content(t)
	for _, errno := range []unix.Errno{unix.ENOSYS, unix.EOPNOTSUPP, unix.ENOLCK} {
		for _, how := range []string{"create", "write", "visit", "read"} {
			t.Run(unix.ErrnoName(errno)+"/"+how, func(t *testing.T) {
				path, c := newPath(t), config()
				c.ReadOnly, c.Visitor = how == "read", how == "visit"
				if how != "create" {
					require.NoError(t, os.WriteFile(path, whole, 0o600))
				}
				failCall(t, unix.SYS_FLOCK, errno)
				_, err := boltfile.Open(t.Context(), path, c)
				require.ErrorIs(t, err, errno)
				require.ErrorContains(t, err, path+": the file system does not support locks (flock: "+errno.Error()+"); put the store")
			})
		}
	}
}

func TestOpenOfAFileAboveTheLimit(t *testing.T) {
	t.Parallel()
	path, c, whole := newPath(t), config(), content(t)
	require.NoError(t, os.WriteFile(path, whole, 0o600))
	c.Limit = boltfile.Limit(len(whole) - 1)
	f, err := boltfile.Open(t.Context(), path, c)
	require.NoError(t, err)
	require.Zero(t, f.Limit(), "a file that can be mapped is not capped below its size")
	require.NoError(t, f.Close())

	failCall(t, unix.SYS_MMAP, unix.ENOMEM)
	_, err = boltfile.Open(t.Context(), path, c)
	require.ErrorIs(t, err, unix.ENOMEM)
	require.ErrorContains(t, err, "64-bit idemctl")
}

// A transaction that reserves no space, such as a deletion, is stopped only by bbolt.
func TestNoCommitGrowsAFileBeyondItsLimit(t *testing.T) {
	t.Parallel()
	const limit = 4 << 20
	c := config()
	c.Limit, c.Visitor = limit, true
	f := open(t, newPath(t), c)
	err := f.Update(false, func(tx *bolt.Tx) error { return tx.Bucket(bucket).Put([]byte("large"), make([]byte, limit)) }, ignore)
	require.ErrorIs(t, err, boltfile.ErrSizeLimit)
	stat, err := f.Stat()
	require.NoError(t, err)
	require.LessOrEqual(t, stat.Size(), int64(limit))
	write(t, f, "the file stays usable")
}
