package engine

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"sync/atomic"

	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/memtable"
	"github.com/idembolt/idem/internal/engine/pagewalk"
	"github.com/idembolt/idem/internal/engine/run"
	"github.com/idembolt/idem/internal/engine/storage"
)

// levels are where items lie, from the newest to the oldest: two segments of the log, whose items are
// in memory, the tree, and the runs. The first level that knows a key has its item. A levels is
// replaced as a whole when one of its parts is.
type levels struct {
	active *segment
	frozen *segment // being flushed to the file, or nil
	runs   run.Set
	lost   format.Losses // override every level
}

// segment is what one segment of the log holds.
type segment struct {
	*memtable.Table
	counts pendingCounts
	census format.SharedCensus          // what it changes in that of the file
	last   atomic.Pointer[format.State] // of its last batch; nil if it has none
}

func newSegment() *segment { return &segment{Table: memtable.New()} }

// segments returns those that there are, the newest first.
func (l *levels) segments() []*segment {
	if l.frozen == nil {
		return []*segment{l.active}
	}
	return []*segment{l.active, l.frozen}
}

// inMemory returns the newest entry of a key that a segment has.
func (l *levels) inMemory(key []byte) (memtable.Entry, bool) {
	e, ok := l.active.Get(key)
	if !ok && l.frozen != nil {
		e, ok = l.frozen.Get(key)
	}
	return e, ok
}

// inLog reports whether a segment, and not the file, has the newest item of a key.
func (l *levels) inLog(key []byte) bool {
	e, ok := l.inMemory(key)
	return ok && !e.InFile
}

// hides reports whether there may be an item of the key outside of the tree. If there is, a removal has
// to stay in the tree: after a crash, or when the segment is flushed, the item would be back.
func (l *levels) hides(key []byte) bool {
	_, ok := l.inMemory(key)
	return ok || l.runs.MayHold(key)
}

// errMoved makes a reader begin anew: items have moved from one level to another since it looked.
var errMoved = errors.New("the levels have changed")

// view calls fn with a read transaction of the file that fits the levels, or returns errMoved. Whoever
// looks into the segments does so before, else an item could pass by on its way from the tree to them,
// and on to a run.
func (db *DB) view(l *levels, fn func(root pagewalk.Bucket) error) error {
	return db.settled(l, db.file.Read(func(root pagewalk.Bucket) error {
		if db.levels.Load() != l {
			return errMoved
		}
		return fn(root)
	}))
}

// viewTx is view for a caller that needs bbolt's transaction.
func (db *DB) viewTx(l *levels, fn func(tx *bolt.Tx) error) error {
	return db.settled(l, db.file.View(func(tx *bolt.Tx) error {
		if db.levels.Load() != l {
			return errMoved
		}
		return fn(tx)
	}))
}

// settled decides whether a table that a read has missed was merged meanwhile or is lost.
func (db *DB) settled(l *levels, err error) error {
	if !errors.Is(err, run.ErrGone) {
		return err
	}
	// The transaction has seen a commit whose levels were not set yet. They are when it has ended.
	if settled := db.file.Settle(); settled != nil {
		return settled
	}
	if db.levels.Load() == l {
		return fmt.Errorf("%w: %w", storage.ErrCorrupt, err)
	}
	return errMoved
}

// get calls fn with the newest durable value of a key, expired or not; nil if there is none. The value is valid
// during the call only, and must not be changed. So is the root that it comes from, which does not exist if the file was not needed.
func (db *DB) get(key []byte, fn func(root pagewalk.Bucket, value []byte) error) error {
	for {
		l := db.levels.Load()
		if err := db.lostError(l, key); err != nil {
			return err
		}
		if e, ok := l.inMemory(key); ok && !e.InFile {
			return fn(pagewalk.Bucket{}, e.Value)
		}
		if !db.inTree.MayHave(key) && !l.runs.MayHold(key) {
			return fn(pagewalk.Bucket{}, nil)
		}
		err := db.view(l, func(root pagewalk.Bucket) (err error) {
			var value []byte
			if db.inTree.MayHave(key) {
				if value, err = format.ReadTree(root, l.runs).Get(key); err != nil {
					return err
				}
			}
			if value == nil {
				if value, err = l.runs.Find(root, key); err != nil {
					return err
				}
			}
			if format.IsTombstone(key, value) {
				return fn(root, nil)
			}
			return fn(root, value)
		})
		if !errors.Is(err, errMoved) {
			return err
		}
	}
}

// scanPage is how many items of each segment are looked at in one transaction.
const scanPage = 256

// scan calls fn for items whose key begins with prefix and is greater than after, in the order of their
// keys, expired ones included, until it returns false. Values and counts are as for Get.
func (db *DB) scan(prefix, after []byte, fn func(key, value, counts []byte) bool) error {
	after = bytes.Clone(after)
	for more, corrupt := true, false; more; {
		l := db.levels.Load()
		memory, end := l.page(prefix, after)
		err := db.view(l, func(root pagewalk.Bucket) error {
			merge := l.merge
			if corrupt {
				merge = l.mergeCorrupt
			}
			m, counts := overlay(db.lostIn(l), merge(root, prefix, after, memory), prefix, after), db.countsIn(root, l)
			for more {
				key, value := m.Next()
				if key == nil || !bytes.HasPrefix(key, prefix) || end != nil && bytes.Compare(key, end) > 0 {
					return m.Err()
				}
				if len(after) > 0 && bytes.Compare(key, after) <= 0 { // to go on from here could be for ever
					return fmt.Errorf("%w: %q comes after %q", storage.ErrCorrupt, key, after)
				}
				if !format.IsTombstone(key, value) {
					more = fn(key, value, counts.of(key))
				}
				if db.file.Touched(root, len(value)); db.config.Visitor && len(value) >= format.DirectBytes {
					db.file.Release(root) // a command streams large output in constant memory
				}
				after = append(after[:0], key...)
			}
			return nil
		})
		switch {
		case errors.Is(err, errMoved): // go on behind the last key that was shown
		case !corrupt && isLocal(err):
			db.repairs.notice(err)
			corrupt = true
		case err != nil || end == nil:
			return err
		default:
			after = append(after[:0], end...)
		}
	}
	return nil
}

// page returns the next items of both segments, up to the key end, or all that are left if it is nil.
func (l *levels) page(prefix, after []byte) (items []memtable.Item, end []byte) {
	items, end = l.active.Page(prefix, after, scanPage)
	if l.frozen == nil {
		return items, end
	}
	older, olderEnd := l.frozen.Page(prefix, after, scanPage)
	if items = memtable.Merge(older, items); end == nil || olderEnd != nil && bytes.Compare(olderEnd, end) < 0 {
		end = olderEnd
	}
	for end != nil && len(items) > 0 && bytes.Compare(items[len(items)-1].Key, end) > 0 {
		items = items[:len(items)-1] // beyond it one of the two was not read
	}
	return items, end
}

// allInMemory returns the items of both segments.
func (l *levels) allInMemory() []memtable.Item {
	items, _ := l.active.Page(nil, nil, math.MaxInt)
	if l.frozen != nil {
		older, _ := l.frozen.Page(nil, nil, math.MaxInt)
		items = memtable.Merge(older, items)
	}
	return items
}

// merge returns the items of all levels whose key is greater than after and not less than prefix.
func (l *levels) merge(root pagewalk.Bucket, prefix, after []byte, memory []memtable.Item) *run.Merge {
	return run.NewMerge(append([]run.Source{(*memorySource)(&memory)}, format.ReadTree(root, l.runs).Sources(scanStart(prefix, after))...)...)
}

func scanStart(prefix, after []byte) []byte {
	if len(after) > 0 && bytes.Compare(after, prefix) >= 0 {
		return append(bytes.Clone(after), 0) // the smallest key above it
	}
	return prefix
}

// memorySource yields a page of the segments. What went to the file directly is the file's to show.
type memorySource []memtable.Item

func (s *memorySource) Next() (key, value []byte) {
	for len(*s) > 0 {
		next := (*s)[0]
		*s = (*s)[1:]
		switch {
		case next.InFile:
		case next.Value == nil:
			return next.Key, format.Removed
		default:
			return next.Key, next.Value
		}
	}
	return nil, nil
}

func (s *memorySource) Err() error { return nil }
