package engine

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/boltfile"
	"github.com/idembolt/idem/internal/engine/clock"
	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/item"
	"github.com/idembolt/idem/internal/engine/pagewalk"
	"github.com/idembolt/idem/internal/engine/run"
)

// These bound the work that one caller does on a full disk.
const (
	spaceRounds = 8  // calls of freeSpace for one write
	spaceSteps  = 32 // transactions of one such call, for the tree and for the runs
)

// spaceState is the state of recovery from a full disk.
type spaceState struct {
	stuck atomic.Bool   // a flush has found no space, and has not succeeded since
	gains atomic.Uint64 // calls of freeSpace that released something

	turn  chan struct{} // holds a value during freeSpace
	pause backoff       // for writers; guarded by turn
	timed bool          // recordTime has committed; guarded by turn
}

// backoff limits attempts that keep failing to a tenth of the time.
type backoff struct{ until time.Time }

func (b *backoff) isOver() bool { return !time.Now().Before(b.until) }

func (b *backoff) failed(began time.Time) {
	b.until = time.Now().Add(max(flushRetry, 9*time.Since(began)))
}

func noSpace(err error) bool { return errors.Is(err, boltfile.ErrNoSpace) }

// unlessNoSpace drops the error of work that can wait until there is space.
func unlessNoSpace(err error) error {
	if noSpace(err) {
		return nil
	}
	return err
}

func (db *DB) isShort() bool { return db.file.IsShort() || db.space.stuck.Load() }

// withSpace calls write, and again while it finds no space and some can be released. Recovery therefore needs no janitor.
func (db *DB) withSpace(ctx context.Context, write func() error) error {
	for round := 0; ; round++ {
		gains, dropped := db.space.gains.Load(), db.dropped.Load()
		err := write()
		if !noSpace(err) || round == spaceRounds {
			return err
		}
		// The caller needs the outcome of its write. Expire reports the errors of freeSpace.
		_, _ = db.freeSpace(ctx, func() bool { return db.space.gains.Load() == gains && db.space.pause.isOver() })
		if db.space.gains.Load() == gains && db.dropped.Load() == dropped { // the compactor may have left nothing for freeSpace
			return err
		}
	}
}

// expireShort continues a call of Expire on a full disk. cause is the error that it has met so far, if any.
func (db *DB) expireShort(ctx context.Context, limit int, cause error) (removed int, err error) {
	for gained := true; gained && err == nil && removed < limit; {
		gained, err = db.freeSpace(ctx, func() bool { return true })
		if removed += db.takeDropped(limit - removed); gained {
			cause = unlessNoSpace(cause)
		}
	}
	return removed, errors.Join(cause, err)
}

// freeSpace releases what it can with the reserve alone, and reports whether there was anything. The items that it removes are counted in
// dropped. Callers take turns, and wanted reports whether there is still a reason to try.
func (db *DB) freeSpace(ctx context.Context, wanted func() bool) (gained bool, err error) {
	select {
	case db.space.turn <- struct{}{}:
		defer func() { <-db.space.turn }()
	case <-ctx.Done():
		return false, ctx.Err()
	}
	if !wanted() {
		return false, nil
	}
	db.clock.Full()
	began, used, dropped, stuck := time.Now(), db.file.Used(), db.dropped.Load(), db.space.stuck.Load()
	err = db.readError(errors.Join(db.freeTree(), db.freeRuns(ctx)))
	gained = db.file.Used() < used
	err = errors.Join(err, unlessNoSpace(db.Flush(ctx)), unlessNoSpace(db.file.CheckRoom()))
	if gained = gained || db.file.Used() < used || db.dropped.Load() > dropped || stuck && !db.space.stuck.Load(); gained {
		db.space.gains.Add(1)
	} else {
		db.space.pause.failed(began)
	}
	if !db.space.timed {
		db.space.timed = db.enqueue(ctx, &write{direct: true, plan: func(b *batch) error { b.recordTime(); return nil }}) == nil
	}
	return gained, err
}

// recordTime makes the batch commit even if it is empty. A program whose writes are all rejected would otherwise start a new grace
// period at every opening. The new version gives its time precedence over that of the log.
func (b *batch) recordTime() {
	b.state.Version++
	b.skips = true
}

// affordable returns the counts, or none if they would use up the reserve. They are best effort.
func (db *DB) affordable(tx *bolt.Tx, c format.Counts) format.Counts {
	var size int64
	for key, counts := range c.Keys {
		size += 2 * int64(len(key)+len(counts)+format.ElementBytes)
	}
	if c.Empty() || db.file.Allocate(tx, size, boltfile.LeaveHalf) != nil {
		return format.Counts{}
	}
	return c
}

// freeTree removes expired items from the tree. A delete rewrites the rest of its leaf, which may hold large values, but emptying a leaf
// takes no space. So it removes neighbouring keys together, and looks at more keys if it could remove none of a few.
func (db *DB) freeTree() error {
	for _, limit := range []int{256, 16 << 10} {
		keys, _, err := db.dueItems(limit)
		if err != nil {
			return err
		}
		slices.SortFunc(keys, bytes.Compare)
		parts, removed := [][][]byte{keys}, false
		for step := 0; len(parts) > 0 && step < spaceSteps; step++ {
			part := parts[0]
			parts = parts[1:]
			n, err := db.removeFromTree(part)
			switch {
			case err == nil:
				db.dropped.Add(int64(n))
				removed = true
			case !noSpace(err):
				return err
			case len(part) > 1:
				parts = slices.Insert(parts, 0, part[:len(part)/2], part[len(part)/2:])
			}
		}
		if removed || len(keys) < limit {
			break
		}
	}
	return nil
}

// freeRuns rewrites wasteful runs one at a time, which takes the space of one table. It starts with the oldest, whose items hide nothing.
func (db *DB) freeRuns(ctx context.Context) error {
	if !db.merging.TryRLock() {
		return nil
	}
	defer db.merging.RUnlock()
	var wasteful run.Set
	err := errMoved
	for errors.Is(err, errMoved) {
		l := db.levels.Load()
		err = db.view(l, func(root pagewalk.Bucket) error { wasteful = db.wastefulRuns(root, l); return nil })
	}
	steps := 0
	for _, r := range slices.Backward(wasteful) {
		for more := true; more && err == nil && steps < spaceSteps && ctx.Err() == nil; steps++ {
			more, err = db.compact(newCompaction(run.Set{r}))
		}
		err = unlessNoSpace(err) // the next run may have less to keep
	}
	return err
}

// wastefulRuns returns the runs of which about an eighth has expired or is superseded. The last key of each table serves as a sample.
func (db *DB) wastefulRuns(root pagewalk.Bucket, l *levels) (wasteful run.Set) {
	now := clock.Micros(db.clock.Removable(db.clock.Now())[0].To)
	for i, r := range l.runs {
		waste := r.Expired(now)
		for _, t := range r.Tables {
			if l.supersedes(root, l.runs[:i], []byte(t.Last)) {
				waste += t.Bytes
			}
		}
		if 9*waste > r.Bytes() {
			wasteful = append(wasteful, r)
		}
	}
	return wasteful
}

// supersedes reports whether the log, the tree or one of the newer runs has a sound item under the key.
func (l *levels) supersedes(root pagewalk.Bucket, newer run.Set, key []byte) bool {
	if l.inLog(key) {
		return true
	}
	value, _ := format.ReadTree(root, l.runs).Get(key)
	if value == nil {
		value, _ = newer.Find(root, key) // what cannot be read supersedes nothing
	}
	return item.IsWhole(key, value)
}
