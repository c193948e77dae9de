package flush

import (
	"errors"
	"io/fs"
	"syscall"
)

// NewDefault returns a Group for the working directory, which must be closed. Because no one has
// asked for that directory, the Group reports only write errors, and it does not flush after a
// command that wrote nothing.
func NewDefault() *Group { return newDefault(openVolume) }

func newDefault(open func(dir string) (volume, error)) *Group {
	g := newGroup([]string{"."}, func(dir string) (volume, error) {
		if v, err := open(dir); err == nil {
			return optional{v}, nil
		}
		return absent{}, nil
	})
	g.byDefault = true
	return g
}

// optional is a volume that may have no flush.
type optional struct{ volume }

// Flush implements volume.
func (o optional) Flush() error {
	err := o.volume.Flush()
	for _, noFlush := range []error{
		errors.ErrUnsupported, syscall.EINVAL, // the file system has none
		fs.ErrPermission,               // a sandbox forbids it
		fs.ErrNotExist, syscall.ESTALE, // the command has removed the directory
	} {
		if errors.Is(err, noFlush) {
			return nil
		}
	}
	return err
}

// absent stands for a volume that could not be opened.
type absent struct{}

// Flush implements volume.
func (absent) Flush() error { return nil }

// Close implements volume.
func (absent) Close() error { return nil }
