package boltfile

import (
	"errors"
	"math"
	"os"

	bolt "go.etcd.io/bbolt"
	berrors "go.etcd.io/bbolt/errors"
	"golang.org/x/sys/windows"
)

var noSpaceErrnos = []error{windows.ERROR_DISK_FULL, windows.ERROR_HANDLE_DISK_FULL}

var ioErrnos = []error{windows.ERROR_IO_DEVICE, windows.ERROR_CRC}

const openNoFollow = 0

// The offsets of the bytes that are locked. No file is that large.
const (
	boltByte    = math.MaxUint64 // bbolt's lock
	openingByte = boltByte - 1
)

// lockByte locks one byte exclusively, or returns bbolt's error for a file that is locked.
func lockByte(f *os.File, offset uint64) (release func() error, err error) {
	lock := &windows.Overlapped{Offset: uint32(offset), OffsetHigh: uint32(offset >> 32)}
	handle := windows.Handle(f.Fd())
	err = windows.LockFileEx(handle, windows.LOCKFILE_EXCLUSIVE_LOCK|windows.LOCKFILE_FAIL_IMMEDIATELY, 0, 1, 0, lock)
	if errors.Is(err, windows.ERROR_LOCK_VIOLATION) {
		return nil, berrors.ErrTimeout
	}
	if err != nil {
		return nil, err
	}
	return func() error { return windows.UnlockFileEx(handle, 0, 1, 0, lock) }, nil
}

// underLock calls fn while nobody else can write to the file, or returns bbolt's
// error for a file that is locked. Windows refuses a second lock on one handle, so
// bbolt's, on the same byte, is given back before bbolt takes it.
func underLock(f *os.File, fn func() error) error {
	release, err := lockByte(f, boltByte)
	if err != nil {
		return err
	}
	return errors.Join(fn(), release())
}

// beginOpening excludes the attempts of other writers until end is called, or returns bbolt's error for a file that is locked. An
// attempt takes bbolt's lock three times, in tryRead, in underLock and in bbolt, so concurrent ones could make each other fail forever.
func beginOpening(path string) (end func(), err error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	release, err := lockByte(f, openingByte)
	if err != nil {
		_ = f.Close() // nothing was written
		return nil, err
	}
	return func() { _, _ = release(), f.Close() }, nil // closing also releases the lock, but Windows may delay that
}

// abandon closes the file of a database that cannot be closed.
func abandon(f *os.File) error { return f.Close() }

// unlock does nothing: closing the file gives its lock back.
func unlock(*os.File) error { return nil }

// isShareRefused reports whether somebody has a file open in a way that leaves no
// room for others, for a moment: whoever gives a new store its name, or a virus
// scanner.
func isShareRefused(err error) bool { return errors.Is(err, windows.ERROR_SHARING_VIOLATION) }

// unmap takes away the memory map of a database that cannot be closed and that
// nobody uses: a mapped file cannot be replaced by a backup.
func unmap(db *bolt.DB) {
	_ = Guard(func() error { return windows.UnmapViewOfFile(db.Info().Data) })
}

// renameNew gives a file its name if there is none of that name. A hard link would
// not do: the other name cannot be removed while somebody has the store open.
func renameNew(from, to string) error {
	old, err := windows.UTF16PtrFromString(from)
	if err != nil {
		return err
	}
	name, err := windows.UTF16PtrFromString(to)
	if err != nil {
		return err
	}
	return windows.MoveFileEx(old, name, windows.MOVEFILE_WRITE_THROUGH)
}
