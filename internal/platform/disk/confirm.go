package disk

import (
	"bytes"
	"errors"
	"fmt"
	"os"

	"github.com/idembolt/idem/internal/platform/dirty"
)

// Calls holds the calls by which a file reaches its disk. Tests replace them; a nil field means the system's.
type Calls struct {
	// WriteAt writes to the file.
	WriteAt func(f *os.File, b []byte, off int64) (int, error)
	// Sync makes what was written to the file durable.
	Sync func(*os.File) error
	// ReadStored fills b from the disk, bypassing the page cache, or returns errors.ErrUnsupported.
	ReadStored func(f *os.File, b []byte, off int64) error
}

// WithDefaults replaces the nil fields.
func (d Calls) WithDefaults() Calls {
	if d.WriteAt == nil {
		d.WriteAt = writeAt
	}
	if d.Sync == nil {
		d.Sync = SyncData
	}
	if d.ReadStored == nil {
		d.ReadStored = readStored
	}
	return d
}

func writeAt(f *os.File, b []byte, off int64) (int, error) {
	defer dirty.Exclude()()
	return f.WriteAt(b, off)
}

// Confirm makes durable the bytes b that were read from f at off, and reports whether it has written them again.
// Nobody else may change them meanwhile.
//
// A sync is not enough. After a failed one, Linux marks the unwritten pages clean and keeps serving them, and later syncs succeed.
// If f is not writable, or a full disk rejects the write, Confirm writes only if it finds that the disk lacks the bytes.
func (d Calls) Confirm(f *os.File, writable bool, b []byte, off int64) (rewritten bool, err error) {
	d = d.WithDefaults()
	if writable {
		if _, err := d.WriteAt(f, b, off); err == nil {
			return true, d.Sync(f)
		}
	}
	if err := unlessReadOnly(d.Sync(f)); err != nil {
		return false, err
	}
	stored := make([]byte, len(b))
	if err := d.ReadStored(f, stored, off); errors.Is(err, errors.ErrUnsupported) || err == nil && bytes.Equal(stored, b) {
		return false, nil
	}
	if err := d.rewrite(f, b, off); err != nil {
		return false, fmt.Errorf("an earlier write did not reach the disk; repeating it needs write permission and a working disk: %w", err)
	}
	return true, nil
}

// rewrite writes and syncs through a separate handle of f.
func (d Calls) rewrite(f *os.File, b []byte, off int64) (err error) {
	w, err := os.OpenFile(f.Name(), os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, w.Close()) }()
	opened, _ := f.Stat() // SameFile is false for nil
	if named, _ := w.Stat(); !os.SameFile(opened, named) {
		return errors.New("the file was replaced by another one")
	}
	if _, err := d.WriteAt(w, b, off); err != nil {
		return err
	}
	return d.Sync(w)
}
