package disk

import (
	"errors"
	"io/fs"
	"os"

	"golang.org/x/sys/windows"
)

// SyncData makes the content of a file durable, by whomever it was written. Windows syncs
// only through a handle that is open for writing.
func SyncData(f *os.File) error {
	err := f.Sync()
	if !errors.Is(err, fs.ErrPermission) {
		return err
	}
	w, err := os.OpenFile(f.Name(), os.O_RDWR, 0)
	if err != nil {
		return err
	}
	return errors.Join(w.Sync(), w.Close())
}

// SyncReadOnly syncs a file that is open for reading, where that is allowed.
func SyncReadOnly(f *os.File) error { return unlessReadOnly(SyncData(f)) }

// unlessReadOnly drops the error of a sync if this user or the medium does not allow writing.
func unlessReadOnly(err error) error {
	if errors.Is(err, fs.ErrPermission) || errors.Is(err, windows.ERROR_WRITE_PROTECT) {
		return nil
	}
	return err
}

// SyncDir does nothing: Windows cannot sync a directory and NTFS journals names.
func SyncDir(string) error { return nil }

// SyncParents does nothing, like SyncDir.
func SyncParents(string) error { return nil }
