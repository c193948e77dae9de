package boltfile

import (
	"context"
	"math"
	"runtime"
	"slices"

	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/core/rules"
	"github.com/idembolt/idem/internal/engine/checked"
	"github.com/idembolt/idem/internal/engine/pagewalk"
)

const (
	// worthCutting exceeds what bbolt and the memo leave unused behind the last page.
	worthCutting = 2 * largestStep
	// trimmedAtOnce is how many pages Trim lists before it moves them.
	trimmedAtOnce = 2048
)

// Trimming configures a call of Trim.
type Trimming struct {
	// Prepare is called before the first change, which overwrites the memo.
	Prepare func() error
	// Enough is asked after each step whether to leave the rest to a later call.
	Enough func() bool
}

// Trim is Compact for housekeeping. It does nothing unless most of the file is free, reads little but
// what it moves, and does not wait for readers. It derives the remaining work from the file, so any
// process can continue it. moved is in bytes, and more reports that Enough has ended the call.
//
// Only the end of ctx stops the search for the first leaves to move, because the next call would have
// to repeat it. A visitor stores the freelist with every commit: after a job is killed, the next one
// would otherwise read the whole file.
//
// Its errors are those of Compact.
func (f *File) Trim(ctx context.Context, t Trimming) (moved int64, more bool, err error) {
	mostlyFree, hasTail := f.excess()
	if !mostlyFree && !hasTail {
		return 0, false, nil
	}
	c := &trim{compaction: compaction{file: f, ctx: ctx, moved: func(int64) {}, enough: t.Enough}, before: t.Prepare}
	c.keepsList = f.config.Visitor
	if mostlyFree && f.trimmed.Load() != f.durable.Load() {
		err = c.pack()
	}
	if _, hasTail = f.excess(); err == nil && hasTail {
		if err = c.prepare(); err == nil {
			err = c.truncate()
		}
	}
	if err == errEnough { //nolint:errorlint // it is passed on as it is
		return c.bytes, true, nil
	}
	return c.bytes, false, err
}

// excess reports whether most pages are free, and whether much of the file lies behind the last one.
// Both are false for a file that is better left alone.
func (f *File) excess() (mostlyFree, hasTail bool) {
	suspect := len(f.integrity.atOpening) > 0 || f.integrity.corrupt.Load()
	stat, err := f.handle.Stat()
	if err != nil || suspect || runtime.GOOS == "windows" || f.IsShort() || f.IsKept() {
		return false, false
	}
	_ = f.View(func(tx *bolt.Tx) error { // the next write reports a failure
		mostlyFree, hasTail = rules.IsMostlyFree(tx.Size(), f.freeBytes()), stat.Size()-tx.Size() > worthCutting
		return nil
	})
	return mostlyFree, hasTail
}

// trim is a call of Trim.
type trim struct {
	compaction
	before func() error // nil once it was called

	commit   int64         // the id of the one that was surveyed
	end      uint64        // the first page that should not be in use
	room     pagewalk.Room // before end
	cuttable int64         // bytes
}

// prepare must precede every change.
func (c *trim) prepare() error {
	before := c.before
	if c.before = nil; before == nil {
		return nil
	}
	return before()
}

// pack moves the leaves that lie too far behind, and then gives up the free pages at the end.
func (c *trim) pack() error {
	if err := c.survey(); err != nil {
		return err
	}
	if !c.room.Blocked {
		if err := c.file.thenStoreFreelist(c.fillGaps); err != nil {
			return err
		}
	}
	if c.bytes > 0 {
		if err := c.survey(); err != nil {
			return err
		}
	}
	if c.cuttable <= worthCutting {
		c.file.trimmed.Store(c.commit)
		return nil
	}
	if err := c.prepare(); err != nil {
		return err
	}
	return c.cutEnd()
}

// survey reads the freelist.
func (c *trim) survey() error {
	f := c.file
	f.writing.Lock()
	defer f.writing.Unlock()
	if err := f.storeFreelist(); err != nil {
		return err
	}
	meta, err := pagewalk.ReadMeta(f.handle, math.MaxUint64)
	if err != nil {
		return err
	}
	c.commit = int64(meta.TxID)
	c.pageSize, c.end = meta.PageSize, packedEnd(meta.Size()-f.freeBytes(), meta.PageSize)
	c.room, err = pagewalk.ReadRoom(f.pages(), meta, c.end)
	c.cuttable = meta.Size() - int64(c.room.Shortest)*meta.PageSize
	return asCorrupt(err)
}

// fillGaps moves leaves until none is left that fits. It ends, because each takes a part of a gap.
func (c *trim) fillGaps() error {
	for {
		if err := c.lookBehind(); err != nil || len(c.leaves) == 0 {
			return err
		}
		if err := c.prepare(); err != nil {
			return err
		}
		if err := c.move(); err != nil {
			return err
		}
	}
}

// lookBehind finds the next leaves to be moved. One that fits into no gap would make the file grow,
// so it stays, and what lies before it need not move.
func (c *trim) lookBehind() error {
	return c.file.View(func(tx *bolt.Tx) error {
		pages := 0
		var stop error
		_, err := pagewalk.Leaves(c.file.pages(), checked.Meta(tx), c.end, func(l pagewalk.Leaf) bool {
			switch {
			case l.Last < c.end:
			case c.room.Gaps.Take(l.Pages):
				c.leaves, pages = append(c.leaves, l), pages+l.Pages
			default:
				c.end = max(c.end, l.First+uint64(l.Pages))
				c.leaves = slices.DeleteFunc(c.leaves, func(l pagewalk.Leaf) bool { return l.Last < c.end })
			}
			hasWork := c.bytes > 0 || len(c.leaves) > 0 && pages >= pagesAtOnce
			if stop = c.ctx.Err(); stop == nil && hasWork && c.enough() {
				stop = errEnough
			}
			return pages < trimmedAtOnce && stop == nil
		})
		if err == nil && len(c.leaves) == 0 {
			return stop
		}
		return asCorrupt(err)
	})
}
