package boltfile

import (
	"sync"

	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/checked"
	"github.com/idembolt/idem/internal/engine/pagewalk"
)

// FreeLeaked frees the pages of abandoned buckets, unless a corrupt bucket may own them. It returns storage.ErrBusy if a reader may
// still need them.
func (f *File) FreeLeaked() error {
	if !f.mayLeak() {
		return nil
	}
	return f.replaceFreelist(false, pagewalk.Reclaim)
}

// mayLeak reports whether FreeLeaked is worth holding up writers for.
func (f *File) mayLeak() (leaks bool) {
	f.writing.Lock()
	unlock := sync.OnceFunc(f.writing.Unlock)
	defer unlock()
	_ = f.read(func(tx *bolt.Tx) error { // the next write reports a failure
		stats := f.db.Stats()
		unlock()
		leaks = f.leaked(tx, stats) > 0
		return nil
	})
	return leaks
}

// HasNoLeaks reports whether the file that a write transaction started from is sound, and each of its pages in use or free.
func (f *File) HasNoLeaks(tx *bolt.Tx) bool { return f.leaked(tx, f.db.Stats()) == 0 }

// leaked returns how many pages are neither in use nor free, or a negative number for a corrupt file.
func (f *File) leaked(tx *bolt.Tx, stats bolt.Stats) int {
	unreached, sound := pagewalk.Unreached(f.pages(), checked.Meta(tx))
	if !sound {
		return -1
	}
	return len(unreached) - stats.FreePageN - stats.PendingPageN
}

// KeepFreelist makes every further commit store the freelist, which distinguishes outdated pages from those below a corrupt branch.
func (f *File) KeepFreelist() { f.integrity.corrupt.Store(true) }

// Unmapped is checked.Pages without the memory map, so that a walk continues past an unreadable sector.
func (f *File) Unmapped(tx *bolt.Tx) *pagewalk.Pages {
	return pagewalk.Read(f.pages(), checked.Meta(tx))
}

// pages returns the file for reading pages without the memory map.
func (f *File) pages() pagewalk.File {
	if f.config.Pages != nil {
		return f.config.Pages(f.handle)
	}
	return f.handle
}
