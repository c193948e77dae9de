//go:build unix

package disk

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"github.com/idembolt/idem/internal/platform/dirty"
)

// SyncReadOnly syncs a file that is open for reading, where that is allowed.
func SyncReadOnly(f *os.File) error { return unlessReadOnly(f.Sync()) }

// unlessReadOnly drops the error with which a read-only file system rejects a sync.
func unlessReadOnly(err error) error {
	if errors.Is(err, syscall.EROFS) || errors.Is(err, syscall.EINVAL) || errors.Is(err, syscall.EBADF) {
		return nil
	}
	return err
}

// SyncParents makes the path to dir durable, up to its mount point: any part of it may have just been created. It skips the
// directories that this user cannot read or the system cannot sync.
func SyncParents(dir string) error {
	dir, err := filepath.EvalSymlinks(dir)
	if err == nil {
		dir, err = filepath.Abs(dir)
	}
	for ; err == nil && dir != filepath.Dir(dir) && sameDevice(dir, filepath.Dir(dir)); dir = filepath.Dir(dir) {
		if err = unlessReadOnly(SyncDir(filepath.Dir(dir))); errors.Is(err, fs.ErrPermission) || errors.Is(err, errors.ErrUnsupported) {
			err = nil
		}
	}
	return err
}

func sameDevice(a, b string) bool {
	var x, y syscall.Stat_t
	return syscall.Stat(a, &x) == nil && syscall.Stat(b, &y) == nil && x.Dev == y.Dev
}

// SyncDir makes a new name in dir durable.
func SyncDir(dir string) error {
	defer dirty.Exclude()()
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}
