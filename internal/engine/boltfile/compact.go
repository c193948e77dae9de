package boltfile

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"runtime"
	"time"

	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/checked"
	"github.com/idembolt/idem/internal/engine/pagewalk"
	"github.com/idembolt/idem/internal/engine/storage"
)

const (
	// pagesAtOnce is about how many pages one transaction moves: it takes a few milliseconds.
	pagesAtOnce = 64
	// leavesListed bounds the memory for what is to be moved.
	leavesListed = 16 << 10
	// pinnedPages is how many free pages may have to wait for readers who could still need them. More would have to be replaced by
	// new ones at the end of the file.
	pinnedPages = 16 * pagesAtOnce
	// readerTime is how long a reader is waited for who keeps free pages from being used, and readerPause how long until the next look.
	readerTime  = 30 * time.Second
	readerPause = 20 * time.Millisecond
)

// Compact gives the space back that the file does not use. It moves what lies behind free pages to the beginning, by ordinary
// transactions that change no content, and cuts off the end. So the file can be used meanwhile, there is no second one, and a crash
// loses nothing. Unless the File is a Visitor's, the disk is left to others after each transaction for as long as that has taken.
// moved is told how many bytes have been moved so far.
//
// Errors: storage.ErrBusy if somebody reads within one transaction for longer than readerTime, errors.ErrUnsupported on Windows, where a
// file that is mapped cannot be cut, and those of Update. What has been moved by then stays where it is.
func (f *File) Compact(ctx context.Context, moved func(bytes int64)) error {
	if runtime.GOOS == "windows" {
		return fmt.Errorf("cut off the end of a file that is mapped: %w", errors.ErrUnsupported)
	}
	c := &compaction{file: f, ctx: ctx, moved: moved, patience: readerTime}
	if err := c.patiently(f.FreeLeaked); err != nil {
		return err
	}
	if err := f.thenStoreFreelist(c.moveAll); err != nil {
		return err
	}
	if err := c.patiently(c.cutEnd); err != nil {
		return err
	}
	return c.truncate()
}

// moveAll moves leaves for as long as that gains anything.
func (c *compaction) moveAll() error {
	for pass, before := 0, int64(0); ; pass, before = pass+1, c.behind {
		if err := c.look(pass == 0); err != nil {
			return err
		}
		if len(c.leaves) == 0 || pass > 1 && c.behind >= before { // what is left fits into no gap
			return nil
		}
		if err := c.move(); err != nil {
			return err
		}
	}
}

// truncate gives back what lies behind the last page.
func (c *compaction) truncate() error {
	for left := int64(1); left > 0; {
		began := time.Now()
		err := c.patiently(func() (err error) { left, err = c.file.truncate(); return err })
		if err == nil {
			err = c.rest(began)
		}
		finishing := errors.Is(err, errEnough) && left <= worthCutting // no later call would cut so little
		if err != nil && !finishing {
			return err
		}
	}
	return nil
}

// compaction is a call of Compact.
type compaction struct {
	file   *File
	ctx    context.Context //nolint:containedctx // of the one call that it is made for
	moved  func(int64)
	leaves []pagewalk.Leaf // to be written anew
	behind int64           // pages that lie too far behind
	bytes  int64           // that were moved

	pageSize int64
	patience time.Duration // with readers
	enough   func() bool   // see Trimming; nil means never

	keepsList bool // every commit stores the freelist
}

// errEnough ends a compaction that a later call continues.
var errEnough = errors.New("enough for now")

// packedEnd returns how many pages hold that many bytes, with room for what is written meanwhile.
func packedEnd(used, pageSize int64) uint64 {
	pages := uint64(used / pageSize)
	return pages + pages/32 + 16
}

// asCorrupt marks an error that is a pagewalk.Problem.
func asCorrupt(err error) error {
	if damaged := (pagewalk.Problem{}); errors.As(err, &damaged) {
		return fmt.Errorf("%w: %w", storage.ErrCorrupt, err)
	}
	return err
}

// look finds the leaves to be moved. The first time those are among them that are less than half full.
func (c *compaction) look(first bool) error {
	f := c.file
	c.leaves, c.behind = c.leaves[:0], 0
	return f.View(func(tx *bolt.Tx) error {
		meta := checked.Meta(tx)
		c.pageSize = meta.PageSize
		end := packedEnd(f.usedBy(tx), meta.PageSize)
		_, err := pagewalk.Leaves(f.pages(), meta, 0, func(l pagewalk.Leaf) bool {
			if l.Last >= end {
				c.behind += int64(l.Pages)
			}
			if (l.Last >= end || first && isSparse(&l, meta.PageSize)) && len(c.leaves) < leavesListed {
				c.leaves = append(c.leaves, l)
			}
			return true
		})
		return asCorrupt(err)
	})
}

// isSparse reports whether a leaf is less than half full, so that it may be merged with its neighbour.
func isSparse(l *pagewalk.Leaf, pageSize int64) bool { return !l.Nested && 2*int64(l.Used) < pageSize }

// move writes the leaves anew. They get the first free pages that there are.
func (c *compaction) move() error {
	for len(c.leaves) > 0 {
		if err := c.patiently(func() error { return c.file.checkPinned(c.keepsList) }); err != nil {
			return err
		}
		began, n, pages := time.Now(), 0, 0
		most := pagesAtOnce
		if c.keepsList { // which should not outweigh the leaves
			most = max(most, int(c.file.freeBytes()/c.pageSize*8/c.pageSize))
		}
		err := c.file.updateInSeries(c.keepsList, func(tx *bolt.Tx) error {
			var load checked.Load
			for n < len(c.leaves) && pages < most && !load.IsFull() {
				leaf := &c.leaves[n]
				n, pages = n+1, pages+leaf.Pages
				if err := rewrite(tx, leaf, c.pageSize, &load); err != nil {
					return err
				}
				c.file.touched(tx.Size(), viewBytes)
			}
			return nil
		})
		if err != nil && !errors.Is(err, ErrNoSpace) { // on a full disk, leaves that fit into no gap stay where they are
			return err
		}
		c.leaves, c.bytes = c.leaves[max(n, 1):], c.bytes+int64(pages)*c.pageSize
		c.moved(c.bytes)
		if err := c.rest(began); err != nil {
			return err
		}
	}
	return nil
}

// rewrite has the transaction write a leaf, and the branches above it, as if something in it had changed. One that has gone
// meanwhile has left its place.
func rewrite(tx *bolt.Tx, l *pagewalk.Leaf, pageSize int64, load *checked.Load) error {
	b := checked.Top(tx)
	for _, name := range l.Bucket {
		if b = b.Bucket(name); b == nil {
			return nil
		}
	}
	if l.Nested {
		if nested := b.Bucket(l.Key); nested != nil {
			return nested.Raw.SetSequence(nested.Raw.Sequence())
		}
		return nil
	}
	value := bytes.Clone(b.Get(l.Key))
	if value == nil {
		return nil
	}
	b.Load = load
	if isSparse(l, pageSize) {
		b.Raw.FillPercent = 1 // bbolt merges leaves that are less than half as full as this, when something was deleted in them
		if err := b.Delete(l.Key); err != nil {
			return err
		}
	}
	return b.Put(l.Key, value)
}

// patiently calls fn again until it does not return ErrBusy, for c.patience. fn holds up writers, so most of the time is theirs.
func (c *compaction) patiently(fn func() error) error {
	for began := time.Now(); ; {
		tried := time.Now()
		err := fn()
		if !errors.Is(err, storage.ErrBusy) || time.Since(began) >= c.patience {
			return err
		}
		if err := c.pause(max(readerPause, 9*time.Since(tried))); err != nil {
			return err
		}
	}
}

// rest leaves the disk to others for as long as it was taken from them.
func (c *compaction) rest(began time.Time) error {
	if c.enough != nil && c.enough() {
		return errEnough
	}
	if c.file.config.Visitor { // nobody else is there
		return c.ctx.Err()
	}
	return c.pause(time.Since(began))
}

// pause returns early, with an error, when ctx has ended.
func (c *compaction) pause(d time.Duration) error {
	select {
	case <-time.After(d):
	case <-c.ctx.Done():
	}
	return c.ctx.Err()
}
