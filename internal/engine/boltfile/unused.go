package boltfile

import (
	"errors"
	"math"

	"github.com/idembolt/idem/internal/engine/pagewalk"
	"github.com/idembolt/idem/internal/platform/dirty"
)

// HeaderSector is the part of a header page that has the header and the seal.
const HeaderSector = 512

var errInUse = errors.New("a commit may depend on that part of the file")

// ReadAt reads the file without the memory map.
func (f *File) ReadAt(b []byte, offset int64) (int, error) { return f.handle.ReadAt(b, offset) }

// WriteAt writes without a commit, and does not sync the bytes. It accepts only space on which no commit depends: a header page after
// its HeaderSector, and whatever follows the last page. The file must be locked.
func (f *File) WriteAt(b []byte, offset int64) (int, error) {
	defer dirty.Exclude()()
	f.writing.Lock()
	defer f.writing.Unlock()
	last, err := pagewalk.ReadMeta(f.handle, math.MaxUint64)
	if err != nil {
		return 0, err
	}
	page, start := offset/last.PageSize, offset%last.PageSize
	unused := offset >= last.Size() || page < 2 && start >= HeaderSector && start+int64(len(b)) <= last.PageSize
	if !unused || f.failed != nil || f.unlocked.Load() != nil {
		return 0, errInUse
	}
	if err := f.growTo(offset + int64(len(b))); err != nil {
		return 0, err
	}
	return f.handle.WriteAt(b, offset)
}

// growTo extends a shorter file as bbolt does: with room to spare, and durably. A commit that finds the file long enough calls only
// fdatasync, which does not store the size in older versions of ext4 and F2FS.
func (f *File) growTo(size int64) error {
	const mostSpare = 1 << 20
	if info, err := f.handle.Stat(); err != nil || info.Size() >= size {
		return err
	}
	if _, err := f.handle.WriteAt([]byte{0}, size+min(size, mostSpare)-1); err != nil { // Windows cannot truncate a mapped file
		return err
	}
	if f.config.Scratch {
		return nil // whoever keeps the file syncs it, and must be the one to see a failure
	}
	err := f.pages().Sync()
	if err != nil && !isNoSpace(err) {
		return f.fail(err) // the kernel reports it only once
	}
	return err
}
