package boltfile

import (
	"errors"
	"time"

	bolt "go.etcd.io/bbolt"
	berrors "go.etcd.io/bbolt/errors"

	"github.com/idembolt/idem/internal/engine/checked"
	"github.com/idembolt/idem/internal/platform/waitline"
)

// CanUnlock reports whether a file may stay open without its lock. On Windows other processes could not resize or replace it.
const CanUnlock = !openingGrows

// relockTime is how long Relock tries. A place in the line makes every other process queue too, which costs far more than an append.
const relockTime = 20 * time.Millisecond

// keptBytes is how much of the mapping a sharer keeps resident.
const keptBytes = 10 << 20

var errChanged = errors.New("another process has changed the file")

// Unlock lets other processes use the file. Until Relock nothing may be written, and the result of a View counts only if Unchanged
// is true after it: a commit overwrites no page of its predecessor. Unlock and Relock must not overlap with other calls.
func (f *File) Unlock() error {
	if !f.unlocked && int64(f.left.TxID) != f.durable.Load() {
		_ = f.read(func(tx *bolt.Tx) error { f.left = checked.Meta(tx); return nil }) // else it counts as changed
	}
	f.unlocked = true
	waitline.Release(f.handle)
	return unlock(f.handle)
}

// Unchanged reports whether the path still names this file, and nothing was committed since Unlock.
func (f *File) Unchanged() bool {
	return f.CheckIdentity() == nil && f.read(f.checkUnchanged) == nil
}

func (f *File) checkUnchanged(tx *bolt.Tx) error {
	if f.unlocked && checked.Meta(tx) != f.left {
		return errChanged
	}
	return nil
}

// Relock takes the exclusive lock if the file is unchanged and soon free. After ErrLocked the caller may wait in line: see Config.Kept.
func (f *File) Relock() error {
	for waited := time.Duration(0); ; {
		switch err := f.tryRelock(true); {
		case err == nil:
			waitline.Hold(f.handle, false)
			return nil
		case !errors.Is(err, berrors.ErrTimeout):
			return err
		case waited >= min(relockTime, f.config.LockTimeout):
			return ErrLocked
		}
		pause := 20*time.Microsecond + waited/4
		nap(pause)
		waited += pause
	}
}

// tryRelock is tryOpen for an unlocked file.
func (f *File) tryRelock(givesWay bool) error {
	if givesWay && waitline.Anybody(f.handle) {
		return berrors.ErrTimeout
	}
	return underLock(f.handle, func() error {
		if !f.Unchanged() {
			return errors.Join(errChanged, unlock(f.handle))
		}
		f.unlocked = false
		return nil
	})
}

// trim is Release, except that a sharer keeps some pages: mapping them again would cost more than its lookups.
func (f *File) trim(size int64) {
	switch {
	case f.left.TxID == 0: // never unlocked
		f.release(size)
	case size > keptBytes:
		if now := residentBytes(); now == 0 || now > f.resident.Load()+keptBytes {
			f.release(size)
			f.resident.Store(residentBytes())
		}
	}
}

// Announce shows the name and the start of this opening to readers in other processes, until the file is closed.
func (f *File) Announce(name string, started time.Time) { waitline.Reside(f.handle, name, started) }
