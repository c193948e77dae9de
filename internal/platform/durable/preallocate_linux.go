package durable

import (
	"errors"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

const fallocKeepSize = 1 // FALLOC_FL_KEEP_SIZE

// Preallocate allocates disk blocks for part of a file without changing its size. It does nothing if the file system cannot.
func Preallocate(f *os.File, offset, length int64) error {
	if onFAT(f) {
		return nil
	}
	for {
		switch err := syscall.Fallocate(int(f.Fd()), fallocKeepSize, offset, length); {
		case errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EDQUOT), errors.Is(err, syscall.EFBIG):
			return err
		case !errors.Is(err, syscall.EINTR):
			return nil
		}
	}
}

// onFAT reports whether f is on a file system that cannot record blocks beyond a file's end. Linux allocates them on FAT all the
// same. After a power cut, it takes them for corruption and makes the whole volume read-only.
func onFAT(f *os.File) bool {
	var fs unix.Statfs_t
	return unix.Fstatfs(int(f.Fd()), &fs) == nil && (fs.Type == unix.MSDOS_SUPER_MAGIC || fs.Type == unix.EXFAT_SUPER_MAGIC)
}
