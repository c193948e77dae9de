package boltfile

import (
	"errors"
	"fmt"
	"math"
	"sync"
	"sync/atomic"

	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/checked"
	"github.com/idembolt/idem/internal/engine/pagewalk"
	"github.com/idembolt/idem/internal/engine/storage"
	"github.com/idembolt/idem/internal/platform/dirty"
)

// integrity is what is known about corruption in an open file.
type integrity struct {
	atOpening []pagewalk.Problem
	corrupt   atomic.Bool // a transaction has met corruption
	branches  sync.Once
	allPages  sync.Once
}

func (i *integrity) observe(err error) {
	if errors.Is(err, storage.ErrCorrupt) {
		i.corrupt.Store(true)
	}
}

// needsFreelist reports whether a commit must store the freelist because the file may be corrupt. Readers recognize a pointer to an
// outdated page by it, and without it bbolt walks the file after a failed commit.
func (f *File) needsFreelist(tx *bolt.Tx) bool {
	i := &f.integrity
	// Through the memory map, the neighbours of every branch would become resident too.
	i.branches.Do(func() { i.observe(f.Unmapped(tx).VerifyBranches()) })
	if f.exhausted { // more commits are likely to fail
		i.allPages.Do(func() {
			if _, err := f.CheckPages(tx, i.observe); err != nil {
				i.corrupt.Store(true)
			}
		})
	}
	return len(i.atOpening) > 0 || i.corrupt.Load()
}

// CorruptAtOpening returns the first corruption that opening the file has repaired or worked around, or nil.
func (f *File) CorruptAtOpening() error {
	if len(f.integrity.atOpening) > 0 {
		return f.integrity.atOpening[0]
	}
	if f.config.ReadOnly { // a writer restores the header
		return pagewalk.CheckHeaders(f.handle)
	}
	return nil
}

// prepare verifies what every use of the file depends on. The caller holds the file's lock.
func (f *File) prepare() error {
	stat, err := f.handle.Stat()
	if err != nil {
		return err
	}
	meta, err := pagewalk.ReadMeta(f.handle, math.MaxUint64)
	switch {
	case err != nil:
		return nil //nolint:nilerror // bbolt says what is wrong with the header
	case meta.Pages > uint64(stat.Size()/meta.PageSize):
		return fmt.Errorf("%w: the file is truncated, %d bytes of %d are there", storage.ErrCorrupt, stat.Size(), meta.Pages*uint64(meta.PageSize))
	case f.config.ReadOnly:
		err = pagewalk.CheckDirectory(f.pages(), meta)
	default:
		f.integrity.atOpening, err = pagewalk.Prepare(f.pages(), meta, f.config.Marker)
	}
	if errors.Is(err, storage.ErrCorrupt) {
		return fmt.Errorf("%w: %w", storage.ErrCorrupt, err)
	}
	return err
}

// seal protects the last commit, which is durable. The caller holds writing. A failure is harmless: without a seal the next opening
// verifies the whole file.
func (f *File) seal() {
	defer dirty.Exclude()()
	_ = f.read(func(tx *bolt.Tx) error { return checked.Pages(tx).Seal(f.handle) })
}

// sealIfNeeded spares the next opening from verifying the whole file again if this one has committed nothing.
func (f *File) sealIfNeeded() {
	f.writing.Lock()
	defer f.writing.Unlock()
	if f.failed != nil || f.config.ReadOnly {
		return
	}
	if meta, err := pagewalk.ReadMeta(f.handle, math.MaxUint64); err == nil && !pagewalk.IsSealed(f.handle, meta) {
		f.seal()
	}
}
