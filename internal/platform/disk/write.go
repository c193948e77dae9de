package disk

import (
	"errors"
	"io"
	"os"
	"path/filepath"
)

// Create makes a file with mode 0600 for writing. It fails with fs.ErrExist if the name is taken,
// even by a dangling link.
func Create(path string) (*os.File, error) {
	return os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
}

// Fill has write fill a file, syncs it, and closes it, also after an error.
func Fill(f *os.File, write func(io.Writer) error) error {
	err := write(f)
	if err == nil {
		err = f.Sync()
	}
	return errors.Join(err, f.Close())
}

// Replace fills a new temporary file, and atomically gives it the name path. If that fails, it
// removes the temporary file, and whatever has the name stays.
func Replace(path string, temporary *os.File, write func(io.Writer) error) error {
	err := Fill(temporary, write)
	if err == nil {
		err = os.Rename(temporary.Name(), path)
	}
	if err != nil {
		_ = os.Remove(temporary.Name()) // the first error is the one to report
		return err
	}
	return SyncDir(filepath.Dir(path))
}

// WriteFile atomically replaces a file. As far as permitted, the new one has the access rights of the file named like.
func WriteFile(path string, content io.Reader, like string) error {
	f, err := Create(TemporaryName(like))
	if err != nil {
		return err
	}
	if info, err := os.Stat(like); err == nil {
		_ = CopyAccess(f, like, info, ForSidecar)
	}
	return Replace(path, f, func(w io.Writer) error {
		_, err := io.Copy(w, content)
		return err
	})
}
