package durable

import (
	"errors"
	"io"
	"os"
	"path/filepath"

	"github.com/idembolt/idem/internal/platform/access"
)

// WriteFile atomically replaces a file. As far as permitted, the new one has the access rights of the file named like.
func WriteFile(path string, content io.Reader, like string) error {
	temporary := TemporaryName(like)
	f, err := os.OpenFile(temporary, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	if info, err := os.Stat(like); err == nil {
		_ = access.Copy(f, like, info, access.Sidecar)
	}
	_, err = io.Copy(f, content)
	if err = errors.Join(err, f.Sync(), f.Close()); err == nil {
		err = os.Rename(temporary, path)
	}
	if err != nil {
		return errors.Join(err, os.Remove(temporary))
	}
	return SyncDir(filepath.Dir(path))
}
