package outfile

import (
	"io"
	"os"

	"github.com/idembolt/idem/internal/platform/disk"
)

// Create has write fill a new file with mode 0600, and returns when the file and its name are on the disk. It fails with
// fs.ErrExist if the name is taken, even by a dangling link. After any other error it removes the file.
func Create(path string, write func(io.Writer) error) error {
	f, err := disk.Create(path)
	if err != nil {
		return err
	}
	if err = disk.Fill(f, write); err == nil {
		err = disk.SyncDir(disk.PathBeside(path, "."))
	}
	if err != nil {
		_ = os.Remove(path) // the first error is the one to report
	}
	return err
}
