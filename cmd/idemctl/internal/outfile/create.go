package outfile

import (
	"errors"
	"io"
	"os"

	"github.com/idembolt/idem/internal/platform/durable"
	"github.com/idembolt/idem/internal/platform/fspath"
)

// Create has write fill a new file with mode 0600, and returns when the file and its name are on the disk. It fails with
// fs.ErrExist if the name is taken, even by a dangling link. After any other error it removes the file.
func Create(path string, write func(io.Writer) error) error {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	if err = write(f); err == nil {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close()); err == nil {
		err = durable.SyncDir(fspath.Beside(path, "."))
	}
	if err != nil {
		_ = os.Remove(path) // the first error is the one to report
	}
	return err
}
