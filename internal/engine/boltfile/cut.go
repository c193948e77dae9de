package boltfile

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"time"

	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/checked"
	"github.com/idembolt/idem/internal/engine/pagewalk"
	"github.com/idembolt/idem/internal/engine/storage"
	"github.com/idembolt/idem/internal/platform/dirty"
)

// oldReaders is how long writers are held up until those have ended who read what was there before the last commit.
const oldReaders = 50 * time.Millisecond

// truncatedAtOnce is how much of the file is given back at a time: others who sync a file would have to wait for more, 100 ms for half a
// gigabyte.
const truncatedAtOnce = 4 << 20

// truncate gives back a part of what lies behind the last page, and returns how many bytes are left there.
func (f *File) truncate() (left int64, err error) {
	defer dirty.Exclude()()
	f.writing.Lock()
	defer f.writing.Unlock()
	if !f.cutting.TryLock() {
		return 0, errCopied
	}
	defer f.cutting.Unlock()
	meta, err := pagewalk.ReadMeta(f.handle, math.MaxUint64)
	if err != nil {
		return 0, err
	}
	stat, err := f.handle.Stat()
	if err != nil {
		return 0, err
	}
	end := int64(meta.Pages) * meta.PageSize
	size := max(end, stat.Size()-truncatedAtOnce)
	if size >= stat.Size() {
		return 0, nil
	}
	if err := f.handle.Truncate(size); err != nil {
		return 0, err
	}
	f.largest.Store(size)
	f.reserved = 0         // blocks behind the end have gone with it
	_ = f.restoreReserve() // before another program takes the space; the next write reports a failure
	return size - end, f.handle.Sync()
}

var errCopied = fmt.Errorf("%w: it is being copied or checked", storage.ErrBusy)

// releaseFreePages stores the freelist and waits until no reader needs a page on it, or returns ErrBusy. The caller holds writing.
// keepList stores the list with every commit, at the price that new readers are in the way too.
func (f *File) releaseFreePages(keepList bool) error {
	// The first commit gives up the list of free pages, so that the second frees nothing: whoever begins to read from then on is not in
	// the way, however many there are.
	for _, withList := range []bool{keepList, true} {
		if err := f.commitNothing(withList); err != nil {
			return err
		}
	}
	for began := time.Now(); ; time.Sleep(time.Millisecond) {
		pinned, err := f.pinned()
		if err != nil {
			return err
		}
		if pinned == 0 {
			return nil
		}
		if time.Since(began) > oldReaders {
			return errPinned
		}
	}
}

// cutEnd has the file do without the free pages at its end. It returns ErrBusy if readers are in the way.
func (c *compaction) cutEnd() error { return c.file.replaceFreelist(c.keepsList, pagewalk.Cut) }

// replaceFreelist lets change store another freelist while no reader needs a page outside the last commit.
func (f *File) replaceFreelist(keepList bool, change func(pagewalk.File, pagewalk.Meta, func(newest uint64)) error) error {
	defer dirty.Exclude()()
	f.writing.Lock()
	defer f.writing.Unlock()
	if err := f.releaseFreePages(keepList); err != nil {
		return err
	}
	if !f.cutting.TryLock() {
		return errCopied
	}
	defer f.cutting.Unlock()
	meta, err := pagewalk.ReadMeta(f.handle, math.MaxUint64)
	if err != nil {
		return err
	}
	changed := false
	err = change(f.pages(), meta, func(newest uint64) {
		changed = true
		f.durable.Store(int64(newest)) // readers need not wait: the content is that of before
	})
	if changed && err == nil {
		err = f.rereadFreelist()
	}
	switch {
	case err == nil:
		f.seal()
	case changed:
		return f.fail(err)
	case isNoSpace(err):
		return fmt.Errorf("%w: %w", ErrNoSpace, err)
	default:
		return err
	}
	return nil
}

// commitNothing makes a commit that changes no content. withList says whether it stores the list of free pages.
func (f *File) commitNothing(withList bool) error {
	return f.update(true, withList, func(*bolt.Tx) error { return nil }, func() {})
}

// updateInSeries is a bulk Update that omits a long freelist, which would be most of what it writes.
// Call it within thenStoreFreelist. With keepList it is an ordinary one.
func (f *File) updateInSeries(keepList bool, fn func(*bolt.Tx) error) error {
	f.writing.Lock()
	defer f.writing.Unlock()
	return f.update(true, !f.exhausted && (keepList || f.db.Stats().FreePageN <= longFreelist), fn, func() {})
}

// thenStoreFreelist calls series, and stores the freelist however that ends: without it, the next
// opening would read the whole file.
func (f *File) thenStoreFreelist(series func() error) error {
	err := series()
	f.writing.Lock()
	defer f.writing.Unlock()
	return cmp.Or(UnlessNoSpace(f.storeFreelist()), err)
}

// storeFreelist commits the freelist if the last commit has omitted it. The caller holds writing.
func (f *File) storeFreelist() error {
	meta, err := pagewalk.ReadMeta(f.handle, math.MaxUint64)
	if err != nil || meta.HasFreelist() {
		return cmp.Or(f.failed, err)
	}
	return f.commitNothing(true)
}

var errPinned = fmt.Errorf("%w: a long read transaction is open", storage.ErrBusy)

// pinned returns how many pages are free as soon as readers have ended that began before they were.
func (f *File) pinned() (pages int, err error) {
	err = Guard(func() error {
		tx, err := f.gate.begin(f.db, true) // which finds out
		if err != nil {
			return err
		}
		return tx.Rollback()
	})
	if IsFault(err) {
		err = f.fail(err)
	}
	return f.db.Stats().PendingPageN, err
}

// checkPinned returns ErrBusy while too many pages are pinned. Those who begin to read after it pin none of them.
// For keepList, see releaseFreePages.
func (f *File) checkPinned(keepList bool) error {
	f.writing.Lock()
	defer f.writing.Unlock()
	if f.failed != nil {
		return f.failed
	}
	if n, err := f.pinned(); err != nil || n <= pinnedPages {
		return err
	}
	return cmp.Or(f.commitNothing(keepList), errPinned)
}

var errReread = errors.New("read the list of free pages again")

// rereadFreelist has bbolt forget the pages that were cut off. It reads the list of free pages from the file again when the function of
// an update panics. That is not documented, so the result is verified.
// If it is wrong, the store is poisoned.
func (f *File) rereadFreelist() error {
	err := f.gate.pass(func() error {
		return Guard(func() error { return f.db.Update(func(*bolt.Tx) error { panic(errReread) }) })
	})
	if fault := (*faultError)(nil); errors.As(err, &fault) && fault.panicked == errReread {
		err = f.read(f.checkFreelist)
	} else if err == nil {
		err = errStaleFreelist
	}
	if err != nil {
		return fmt.Errorf("%w: %w", errReread, err)
	}
	return nil
}

var errStaleFreelist = errors.New("this version of bbolt keeps the old list; the file is intact, open it again")

// checkFreelist verifies that bbolt uses the stored freelist. After a cut that lies in a page that the previous list calls free.
func (f *File) checkFreelist(tx *bolt.Tx) error {
	meta, stats := checked.Meta(tx), f.db.Stats()
	page, err := tx.Page(int(meta.Freelist))
	if err != nil {
		return err
	}
	if page == nil || page.Type != "freelist" || stats.FreePageN+stats.PendingPageN != pagewalk.FreePages(f.handle, meta) {
		return errStaleFreelist
	}
	return nil
}
