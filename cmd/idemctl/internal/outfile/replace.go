package outfile

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/idembolt/idem/internal/platform/disk"
)

// Replace has write fill a new file beside the target, and gives it the target's name when it is on the disk. Whatever fails
// before, what was there stays. A new file has mode 0600; another name of an old one (a hard link) keeps the old content.
//
// Replace removes what killed calls have left for the same target a day ago.
func (t Target) Replace(write func(io.Writer) error) error {
	disk.RemoveAbandoned(t.Path)
	f, err := t.create()
	if err != nil {
		return err
	}
	return withoutName(f.Name(), disk.Replace(t.Path, f, func(w io.Writer) error {
		if t.Info != nil {
			if err := disk.CopyAccess(f, t.Path, t.Info, disk.ForReplacement); err != nil {
				return fmt.Errorf("%w: name another file", err)
			}
		}
		return write(w)
	}))
}

// Probe returns why the target cannot be replaced, as far as that shows before there is anything to write.
func (t Target) Probe() error {
	f, err := t.create()
	if err != nil {
		return err
	}
	return errors.Join(f.Close(), os.Remove(f.Name()))
}

func (t Target) create() (*os.File, error) {
	if disk.IsMountPoint(t.Path) {
		return nil, errors.New("it is mounted as a single file, which cannot be replaced: mount its directory instead")
	}
	made := disk.TemporaryName(t.Path)
	f, err := disk.Create(made)
	if err != nil {
		return nil, fmt.Errorf("cannot write into %s: %w", filepath.Dir(t.Path), withoutName(made, err))
	}
	return f, nil
}

// withoutName is what the system says of a file whose name tells nobody anything.
func withoutName(name string, err error) error {
	if at := (*os.PathError)(nil); errors.As(err, &at) && at.Path == name {
		return at.Err
	}
	if from := (*os.LinkError)(nil); errors.As(err, &from) && from.Old == name {
		return from.Err
	}
	return err
}
