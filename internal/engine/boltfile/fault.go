package boltfile

import (
	"errors"
	"fmt"
	"io/fs"
	"math"
	"runtime/debug"
	"strings"

	bolt "go.etcd.io/bbolt"
	berrors "go.etcd.io/bbolt/errors"

	"github.com/idembolt/idem/internal/engine/pagewalk"
	"github.com/idembolt/idem/internal/engine/storage"
)

// Guard runs fn, which touches the memory-mapped file. A file that is cut short under the
// map raises a fault, and bbolt panics on pages it cannot make sense of; both become
// ErrCorrupt here instead of the end of the process. See IsFault.
func Guard(fn func() error) (err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true)) // per goroutine, restored on return
	defer func() {
		switch v := recover().(type) {
		case nil:
		case pagewalk.Problem: // from package checked, before bbolt has touched the page
			err = fmt.Errorf("%w: %w", storage.ErrCorrupt, v)
		default:
			err = &faultError{v}
		}
	}()
	return fn()
}

// faultError is a panic or memory fault while the file was used. It matches ErrCorrupt.
type faultError struct{ panicked any }

func (e *faultError) Error() string        { return fmt.Sprintf("%v: %v", storage.ErrCorrupt, e.panicked) }
func (e *faultError) Is(target error) bool { return target == storage.ErrCorrupt }

// read calls fn with a read transaction, under Guard.
func (f *File) read(fn func(*bolt.Tx) error) error {
	tx, err := f.gate.begin(f.db, false)
	if err == nil {
		defer f.gate.endRead(tx)
		err = f.localize(Guard(func() error { return fn(tx) }))
	}
	f.integrity.observe(err)
	return err
}

// localize turns a memory fault into plain corruption unless the file is truncated: a bad sector leaves other pages readable.
func (f *File) localize(err error) error {
	if err == nil {
		return nil
	}
	var fault *faultError
	if !errors.As(err, &fault) {
		return err
	}
	if _, memory := fault.panicked.(interface{ Addr() uintptr }); !memory {
		return err
	}
	stat, statErr := f.handle.Stat()
	meta, metaErr := pagewalk.ReadMeta(f.handle, math.MaxUint64)
	if statErr != nil || metaErr != nil || stat.Size() < int64(meta.Pages)*meta.PageSize {
		return err
	}
	return fmt.Errorf("%w: a page cannot be read from the disk", storage.ErrCorrupt)
}

// write is bbolt's Update, except that it does not reload the freelist after a panic. That can mean walking the whole file in a
// goroutine where a corrupt page ends the process.
func (f *File) write(fn func(*bolt.Tx) error) error {
	tx, err := f.gate.begin(f.db, true)
	if err != nil {
		return err
	}
	committing := false
	defer func() {
		if !committing { // a commit ends tx itself, and may outlast this call
			_ = tx.Rollback()
		}
	}()
	if err := fn(tx); err != nil {
		f.integrity.observe(err)
		return err
	}
	f.db.NoFreelistSync = f.db.NoFreelistSync && !f.needsFreelist(tx)
	committing = true
	return withErrno(f.gate.commit(tx))
}

// IsFault reports whether err is a panic or a memory fault while the file was used. One of bbolt's locks
// may be held then; see gate.
func IsFault(err error) bool {
	if err == nil {
		return false
	}
	var fault *faultError
	return errors.As(err, &fault)
}

// openError gives bbolt's errors on opening their meaning here.
func openError(path string, err error) error {
	switch {
	case errors.Is(err, berrors.ErrVersionMismatch):
		return fmt.Errorf("open %s: %w: %w", path, storage.ErrFormat, err)
	case errors.Is(err, berrors.ErrInvalid), errors.Is(err, berrors.ErrChecksum),
		strings.HasPrefix(err.Error(), "file size too small "): // bbolt has no name for it
		return fmt.Errorf("open %s: %w: %w", path, storage.ErrCorrupt, err)
	}
	if at := (*fs.PathError)(nil); errors.As(err, &at) && at.Path == path {
		err = at.Err // which names the path already
	}
	return fmt.Errorf("open %s: %w", path, err)
}
