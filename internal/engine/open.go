package engine

import (
	"context"
	"errors"
	"fmt"
	"hash/maphash"

	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/boltfile"
	"github.com/idembolt/idem/internal/engine/checked"
	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/groupcommit"
	"github.com/idembolt/idem/internal/engine/run"
	"github.com/idembolt/idem/internal/engine/wal"
	"github.com/idembolt/idem/internal/platform/durable"
)

// ErrLocked is returned by Open when other processes have kept the file for too long.
var ErrLocked = boltfile.ErrLocked

// Open opens the store at an absolute path, and creates it if there is nothing. What an earlier holder has left in the log
// is in the file afterwards, or, for a reader, on a full disk and for a file of an earlier format, in memory.
//
// Errors are those of boltfile.Open, and ErrJournal if the log beside the file is missing or does not continue it. In all of
// these cases file and log are left as they were.
func Open(ctx context.Context, path string, c Config) (*DB, error) {
	if c.Sharer != nil {
		c.SegmentBytes = min(c.SegmentBytes, sharedSegmentBytes)
	}
	db := &DB{path: path, config: c, logAfter: logAfter}
	db.space.turn = make(chan struct{}, 1)
	db.inTree.Seed = maphash.MakeSeed()
	switch {
	case c.Hooks.LogAfter > 0:
		db.logAfter = c.Hooks.LogAfter
	case c.Hooks.LogAfter < 0:
		db.logAfter = 0
	}
	db.queue = groupcommit.Queue[*write]{
		Write:  db.writeGroup,
		Joins:  func(first, w *write) bool { return first.direct == w.direct || !db.logging.Load() },
		Size:   func(w *write) int { return w.size + writeOverhead },
		MaxOps: maxBatchOps, MaxBytes: int(min(maxBatchBytes, c.SegmentBytes/4)),
	}
	var found format.Stored
	var bdb *bolt.DB
	file, err := boltfile.Open(ctx, path, boltfile.Config{
		LockTimeout: c.LockTimeout, ReadOnly: c.ReadOnly, Visitor: c.Visitor, RequirePrivate: c.RequirePrivate, Scratch: c.Scratch,
		Create: func(tx *bolt.Tx) error { return format.CreateBuckets(tx, c.Hooks.source()().Wall, c.Secret) },
		Marker: format.BucketTree,
		Accept: func(tx *bolt.Tx) (err error) { found, err = format.ReadStored(checked.Root(tx)); return err },
		Tap:    func(opened *bolt.DB) { bdb = opened },
		Commit: c.Hooks.Commit,
		Disk:   c.Hooks.Disk,
		Kept:   c.keptFile(),
	})
	if err != nil {
		return nil, boltfile.Explain(err)
	}
	if file == c.keptFile() {
		if kept := c.Sharer.Kept; kept.resume() {
			return kept, nil
		}
		return Open(ctx, path, c)
	}
	db.file, db.about = file, found.About
	db.logConfig = wal.Config{Store: db.about.ID, SegmentBytes: c.SegmentBytes, Shared: c.Sharer != nil, ReadOnly: c.ReadOnly, Disk: c.Hooks.Disk}
	if c.Hooks.Tap != nil {
		c.Hooks.Tap(bdb, &db.logConfig)
	}
	if err := db.load(&found); err != nil {
		return nil, boltfile.Explain(errors.Join(err, db.Abandon()))
	}
	return db, nil
}

// load starts the store as the file and the log have left it.
func (db *DB) load(found *format.Stored) error {
	left, err := db.readOwnLog(found)
	if err != nil {
		return err
	}
	newest := found.State
	newest.Follow(left.state)
	db.stored.Store(&found.State)
	db.startClock(found.Machine, newest)
	db.planned, db.foundMachine = newest, found.Machine
	if found.Snapshot && !db.config.ReadOnly && !db.config.Scratch {
		db.note(format.MetaOrigin, nil)
		db.note(format.MetaReplaced, nil)
		db.resumeVersions(found.Origin)
	}
	db.tolerated = found.Tolerated
	db.rewrites.Store(found.Rewrites)
	db.awaitsConversion = format.IsEarlier(found.Format)
	db.keepsFormat.Store(db.awaitsConversion)
	db.census.AddAll(found.Census)
	found.Runs.Publish()
	db.levels.Store(&levels{active: newSegment(), runs: found.Runs, lost: found.Lost})
	if err := db.loadMemo(); err != nil {
		return err
	}
	if err := db.replay(left); err != nil {
		return err
	}
	joined, err := db.joinLog(found, &left)
	if err != nil || db.config.ReadOnly {
		return err
	}
	if !db.config.Visitor {
		durable.RemoveLeftovers(db.logPath())
	}
	if !joined && (left.exists || found.HasLog) {
		if err := db.takeOver(&left); err != nil {
			return fmt.Errorf("replay the journal: %w", err)
		}
	}
	if db.tolerated != nil && db.rewrites.Load() != 0 && !db.keepsFormat.Load() {
		_ = db.update(true, db.clock.Now(), func(*format.Tx) error { return nil }, nil) // else the next commit repairs it
	}
	if (!found.CleanRuns || db.wrote.Load()) && !db.keepsFormat.Load() {
		if err := db.dropUnfinished(); err != nil {
			return err
		}
	}
	if !db.config.Visitor {
		db.compactor = db.startCompactor()
		db.compactor.wake()
	}
	return nil
}

// flushAll puts the active segment into the file at once. Nobody commits any more, or yet.
func (db *DB) flushAll(generation uint64) error {
	f := db.newFlush(db.levels.Load().active, generation)
	if err := db.runFlush(f); err != nil {
		return err
	}
	db.setLevels(func(l *levels) { l.active = newSegment() })
	return nil
}

// finalCommit says in the file that it needs no log any more, and takes along the time and counts that no other commit has.
func (db *DB) finalCommit() error {
	now, counts := db.clock.Now(), db.takeCounts(true)
	return full(db.update(true, now, func(tx *format.Tx) error {
		tx.State.Time = db.timeState(now)
		tx.Meta.Set(format.MetaLog, nil)
		return db.applyCounts(tx, counts)
	}, nil))
}

// dropUnfinished drops the tables of a run that a crash or a full disk has kept from being finished. No flush may be in progress.
func (db *DB) dropUnfinished() error {
	runs := db.levels.Load().runs
	var left []*run.Table
	err := db.file.View(func(tx *bolt.Tx) error { left = run.Unfinished(checked.Root(tx), runs); return nil })
	if err != nil || len(left) == 0 {
		return err
	}
	err = db.update(true, db.clock.Now(), func(tx *format.Tx) error {
		for _, t := range run.Unfinished(tx.Root, db.levels.Load().runs) { // a merge may have made a run meanwhile
			if err := t.Drop(tx.Raw); err != nil {
				return err
			}
		}
		return nil
	}, nil)
	if errors.Is(err, boltfile.ErrNoSpace) {
		return nil // they stand in nobody's way
	}
	return err
}

// Close waits for calls under way, writes what is left to write, and releases the file. What it leaves is one ordinary bbolt
// file, unless there is no space for it, it keeps an earlier format or an outcome is unknown: then the log stays, and the next opening goes on from it. A
// second Close waits for the first and returns nil.
func (db *DB) Close() error {
	db.closing.Lock()
	defer db.closing.Unlock()
	if db.closed {
		return nil
	}
	db.closed = true
	db.calls.close()
	db.queue.Wait()
	if db.timer != nil {
		db.timer.Stop()
	}
	var err error
	if b := db.deferred; b != nil && db.usable() == nil {
		db.commit(b)
		err = b.err
	}
	db.compactor.stop()
	if db.usable() == nil {
		err = errors.Join(err, db.saveClock())
	}
	db.clock.Stop()
	flushed := db.flushLog()
	err = errors.Join(err, db.closeLog())
	switch {
	case noSpace(flushed) && !db.config.Visitor:
		flushed = db.commitTime()
	case flushed != nil || db.usable() != nil || db.config.ReadOnly:
	case db.log != nil:
		flushed = db.retireLog()
	case db.config.Visitor:
		flushed = db.SaveCounts()
	case !db.wrote.Load() && (db.config.Counter == nil || !db.config.Counter.Pending()):
	case db.keepsFormat.Load():
		flushed = db.saveInFormat(db.takeCounts(true))
	default:
		flushed = db.finalCommit()
	}
	return boltfile.Explain(errors.Join(err, unlessNoSpace(flushed), db.file.Close())) // every record is durable without the flush
}

// flushLog puts all that the log has into the file.
func (db *DB) flushLog() error {
	if f := db.flushing; f != nil {
		f.hurry.Store(true)
		<-f.done
	}
	if db.usable() != nil || db.keepsFormat.Load() {
		return nil
	}
	if _, err := db.finishFlush(true); err != nil || db.log == nil {
		return err
	}
	return db.flushAll(db.log.Generation())
}
