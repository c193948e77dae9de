//go:build unix

package boltfile

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"syscall"

	bolt "go.etcd.io/bbolt"
	berrors "go.etcd.io/bbolt/errors"

	"github.com/idembolt/idem/internal/platform/waitline"
)

var noSpaceErrnos = []error{syscall.ENOSPC, syscall.EDQUOT, syscall.EFBIG}

var ioErrnos = []error{syscall.EIO}

// openNoFollow refuses a symbolic link that took the file's place after it was
// inspected.
const openNoFollow = syscall.O_NOFOLLOW

// underLock calls fn while nobody else can write to the file, or returns bbolt's
// error for a file that is locked. The lock is bbolt's own, which goes on with it.
func underLock(f *os.File, fn func() error) error {
	if err := tryLock(f, syscall.LOCK_EX); err != nil {
		return err
	}
	return fn()
}

// noLockErrnos are the answers of file systems without locks, such as Android's shared storage or
// NFS without its lock service.
var noLockErrnos = []error{syscall.ENOSYS, syscall.ENOLCK, syscall.ENOTSUP, syscall.EOPNOTSUPP}

var errNoLocks = errors.New("the file system does not support locks")

// tryLock takes a lock of the given kind without waiting.
func tryLock(f *os.File, kind int) error {
	err := syscall.Flock(int(f.Fd()), kind|syscall.LOCK_NB)
	switch {
	case errors.Is(err, syscall.EWOULDBLOCK):
		return berrors.ErrTimeout
	case isAny(err, noLockErrnos):
		return fmt.Errorf("%w (flock: %w); put the store on a local file system that does, such as ext4", errNoLocks, err)
	}
	return err
}

// beginOpening does nothing, because an attempt to open the file takes the lock only once.
func beginOpening(string) (end func(), err error) { return func() {}, nil }

// abandon closes the file of a database that cannot be closed. Its memory map
// stays, and would keep the lock with it.
func abandon(f *os.File) error {
	waitline.Vacate(f)
	return errors.Join(unlock(f), f.Close())
}

func unlock(f *os.File) error { return syscall.Flock(int(f.Fd()), syscall.LOCK_UN) }

// isShareRefused is false: everybody may open what others have open.
func isShareRefused(error) bool { return false }

// unmap does nothing: a file can be replaced here while it is mapped.
func unmap(*bolt.DB) {}

// renameNew gives a file its name if there is none of that name. The old one may
// stay. Without hard links (FAT) the rename may replace a store made just now, which
// its holder will notice.
func renameNew(from, to string) error {
	err := os.Link(from, to)
	if err == nil || errors.Is(err, fs.ErrExist) || errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return os.Rename(from, to)
}
