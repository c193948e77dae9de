package disk

import (
	"errors"
	"os"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/idembolt/idem/internal/platform/dirty"
)

const fallocKeepSize = 1 // FALLOC_FL_KEEP_SIZE

// Preallocate allocates disk blocks for part of a file without changing its size. It does nothing if the file system cannot.
func Preallocate(f *os.File, offset, length int64) error {
	defer dirty.Exclude()()
	if onFAT(f) {
		return nil
	}
	for end := offset + length; offset < end; {
		switch err := syscall.Fallocate(int(f.Fd()), fallocKeepSize, offset, end-offset); {
		case IsExhausted(err):
			// XFS requires free space for the whole range, including what the file already has.
			missing := firstUnallocated(f, offset, end)
			if missing == offset {
				return err
			}
			offset = missing
		case errors.Is(err, syscall.EFBIG):
			return err
		case !errors.Is(err, syscall.EINTR):
			return nil
		}
	}
	return nil
}

// onFAT reports whether f is on a file system that cannot record blocks beyond a file's end. Linux allocates them on FAT all the
// same. After a power cut, it takes them for corruption and makes the whole volume read-only.
func onFAT(f *os.File) bool {
	var fs unix.Statfs_t
	return unix.Fstatfs(int(f.Fd()), &fs) == nil && (fs.Type == unix.MSDOS_SUPER_MAGIC || fs.Type == unix.EXFAT_SUPER_MAGIC)
}
