package boltfile

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/checked"
	"github.com/idembolt/idem/internal/engine/pagewalk"
	"github.com/idembolt/idem/internal/engine/storage"
	"github.com/idembolt/idem/internal/platform/disk"
)

// Copy writes what a read transaction sees to a new file, and syncs nothing. The blocks that the copy takes are set aside
// first, so that a disk without room for them says so at once. A copy that fails leaves no file. The caller has called
// KeepSize. Corrupt pages are ErrCorrupt: it would not be safe to write to the copy.
func (f *File) Copy(ctx context.Context, tx *bolt.Tx, path string) error {
	if err := f.requireSoundPages(tx); err != nil {
		return err
	}
	to, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	if err = disk.Preallocate(to, 0, tx.Size()); err == nil {
		w := &untilDone{ctx: ctx, w: to}
		_, err = tx.WriteTo(w)
		err = cmp.Or(w.err, err) // bbolt keeps the text only
	}
	if err = errors.Join(err, to.Close()); err == nil {
		return nil
	}
	if isNoSpace(err) {
		err = fmt.Errorf("%w for a copy of %d bytes: %w", ErrNoSpace, tx.Size(), err)
	}
	return errors.Join(err, os.Remove(path))
}

// requireSoundPages returns the first finding of CheckPages as ErrCorrupt.
func (f *File) requireSoundPages(tx *bolt.Tx) error {
	first := pagewalk.CheckDirectory(f.handle, checked.Meta(tx)) // a copy would get a new checksum
	if _, err := f.CheckPages(tx, func(problem error) { first = cmp.Or(first, problem) }); first == nil {
		return err
	}
	return fmt.Errorf("%w: %w", storage.ErrCorrupt, first)
}

// untilDone is a writer that fails when its context has ended.
type untilDone struct {
	ctx context.Context
	w   io.Writer
	err error // why it has failed
}

func (u *untilDone) Write(b []byte) (n int, err error) {
	if u.err = u.ctx.Err(); u.err == nil {
		n, u.err = u.w.Write(b)
	}
	return n, u.err
}
