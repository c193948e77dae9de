package boltfile

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/storage"
	"github.com/idembolt/idem/internal/engine/wal"
	"github.com/idembolt/idem/internal/platform/disk"
)

// boltMagic is bbolt's, in the byte order of the machine that wrote the file, 16 bytes into
// a meta page.
const boltMagic = 0xED0CDAED

// inspect looks at what is at path without opening it as a database, since that would
// create, fill or lock things that are not ours.
func inspect(path string, marker []byte) error {
	refuse := func(what string) error { return fmt.Errorf("%w: %s is %s", storage.ErrNotIdem, path, what) }
	info, err := os.Lstat(path)
	switch {
	case err != nil:
		return err
	case info.Mode()&fs.ModeSymlink != 0:
		return refuse("a symbolic link: name the file itself")
	case info.IsDir():
		return refuse("a directory")
	case !info.Mode().IsRegular():
		return refuse("not a regular file")
	case info.Size() == 0:
		return refuse("empty, which a store never is: restore it, or remove it to create a new store, in which finished work runs again")
	}
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	head, err := readHead(f, 4<<10)
	if err != nil || hasBoltMagic(head) {
		return err
	}
	if wal.HasMagic(head) {
		return cmp.Or(RejectJournal(path), errTryAgain)
	}
	// The second meta page, for page sizes up to 64 KiB, and the page with the names of the
	// buckets, to tell a damaged file from something else.
	if head, err = readHead(f, headBytes); err != nil || hasBoltMagic(head) {
		return err
	}
	if hasMarker(f, head, marker) {
		return fmt.Errorf("open %s: %w: both of its header pages are damaged", path, storage.ErrCorrupt)
	}
	return fmt.Errorf("%w: %s has another format", storage.ErrNotIdem, path)
}

// readHead reads the first n bytes of the file, or all if it is shorter.
func readHead(f *os.File, n int) ([]byte, error) {
	head := make([]byte, n)
	n, err := f.ReadAt(head, 0)
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return head[:n], err
}

func hasBoltMagic(head []byte) bool {
	at := func(off int) bool {
		return len(head) >= off+4 && binary.NativeEndian.Uint32(head[off:]) == boltMagic
	}
	if at(16) {
		return true
	}
	for size := 1 << 10; size <= 64<<10; size <<= 1 {
		if at(size + 16) {
			return true
		}
	}
	return false
}

// create makes a new file so that at no time a half-made one has the name: it is made under
// another one, synced, and then given its own, which fails if somebody else was faster. That
// is not an error.
//
// The parent directories are synced before the file gets its name, because they may be new too. If
// a crash leaves the temporary file behind, the next service to open the store removes it.
func create(path string, fill func(*bolt.Tx) error) error {
	temporary := disk.TemporaryName(path)
	defer os.Remove(temporary)
	db, err := bolt.Open(temporary, 0o600, &bolt.Options{
		Timeout: time.Millisecond, FreelistType: bolt.FreelistArrayType,
		OpenFile: func(name string, flag int, mode os.FileMode) (*os.File, error) {
			return os.OpenFile(name, flag|os.O_EXCL, mode)
		},
	})
	if at := (*fs.PathError)(nil); errors.As(err, &at) {
		err = fmt.Errorf("directory %s: %w", filepath.Dir(path), at.Err) // the temporary name says nothing to anybody
	}
	if err != nil {
		return fmt.Errorf("create %s: %w", path, explainUnsupported(err, temporary, false))
	}
	err = errors.Join(db.Update(fill), db.Close(), disk.SyncParents(filepath.Dir(path)))
	if err == nil {
		err = giveName(temporary, path)
	}
	if err != nil {
		return fmt.Errorf("create %s: %w", path, err)
	}
	return nil
}

// giveName renames without replacing, where the file system can, and makes the new name
// durable.
func giveName(temporary, path string) error {
	err := renameNew(temporary, path)
	switch {
	case errors.Is(err, fs.ErrExist):
		// somebody was faster, and may not have come to syncing the name yet
	case errors.Is(err, fs.ErrNotExist):
		return nil // another process has opened the file and cleared ours away
	case err != nil:
		return err
	}
	return disk.SyncDir(filepath.Dir(path))
}
