package engine

import (
	"errors"
	"io/fs"
	"sync/atomic"
	"time"

	"github.com/idembolt/idem/internal/engine/boltfile"
	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/wal"
	"github.com/idembolt/idem/internal/platform/durable"
	"github.com/idembolt/idem/internal/platform/fileid"
)

// CanShare reports whether Config.Sharer may be set on this platform.
const CanShare = boltfile.CanUnlock

const (
	// sharedSegmentBytes is small because every opening reads the whole log.
	sharedSegmentBytes = 1 << 20
	// A sharer begins a log after busyWrites commits, each within busyGap of the one before.
	busyWrites = 12
	busyGap    = time.Second
	// An opening is outdated when the wall clock has stepped by largestDrift, or after longestOpening, because only Open decides
	// what a step means and whether a service has abandoned the file.
	largestDrift   = 50 * time.Millisecond
	longestOpening = time.Hour
)

// Sharer is a visitor that keeps the file open but locks it only to write. It follows other sharers through their common log, and
// opens the file again after any other change. The value lasts across those openings. See docs/adr/0025-sharing-a-file.md.
//
// A sharer makes one call at a time, and acts on a result only after Pending. It does not use transactions, relaxed writes or Shrink.
type Sharer struct {
	// Kept is the current opening, or nil. Open waits in line and returns it if it is still usable. If every waiter reopened the
	// file instead, the line would move so slowly that every write had to join it.
	Kept *DB

	writes int
	last   time.Time
	guest  bool // it may not give a log the owner of the file, or the file is mounted alone, so it begins none
}

// isBusy counts a commit and reports whether a log would pay off.
func (s *Sharer) isBusy() bool {
	if time.Since(s.last) > busyGap {
		s.writes = 0
	}
	s.writes, s.last = (s.writes+1)%(busyWrites+1), time.Now()
	return s.writes == 0
}

// sharing is the state of one opening by a sharer.
type sharing struct {
	opened, wall time.Time
	unjoined     bool          // a reader cannot follow the log that it found
	outdated     bool          // it has failed to catch up
	synced       atomic.Uint64 // a version up to which the log is durable
}

// joinLog continues the log that the opening has read, and reports whether that was possible.
func (db *DB) joinLog(found *format.Stored, left *leftLog) (joined bool, err error) {
	if db.config.Sharer == nil {
		return false, nil
	}
	db.sharing.opened, db.sharing.wall = time.Now(), db.config.Hooks.wall()
	if !found.HasLog || !left.recovered.Joinable || !db.config.ReadOnly && !db.clockIsSaved() || fileid.IsMountPoint(db.path) {
		db.sharing.unjoined = found.HasLog && db.config.ReadOnly
		return false, nil
	}
	if db.log, err = wal.Join(db.logPath(), db.logConfig, left.recovered, found.State.Flushed); err != nil {
		db.sharing.unjoined = db.config.ReadOnly
		return false, nil //nolint:nilerr // its batches were read, and a writer flushes them
	}
	db.logging.Store(true)
	if db.config.ReadOnly {
		return true, nil
	}
	return true, unlessNoSpace(db.file.CheckRoom()) // see batch.full
}

// beginSharedLog reports whether there is a log now. Without one, writes are only slower.
func (db *DB) beginSharedLog() bool {
	if db.config.Sharer.guest {
		return false
	}
	durable.RemoveLeftovers(db.logPath())
	info, err := db.file.Stat()
	if err != nil || db.file.CheckRoom() != nil {
		return false
	}
	db.logConfig.Like = info
	err = db.beginLog()
	db.config.Sharer.guest = errors.Is(err, fs.ErrPermission) || errors.Is(err, errMountedAlone)
	return err == nil
}

// endSharedLog flushes and removes the log. On a full disk it becomes a leftover.
func (db *DB) endSharedLog() error {
	if err := db.Pending(nil)(); err != nil {
		return err
	}
	left := leftLog{exists: true, generation: db.log.Generation(), state: db.planned}
	err := db.log.Close()
	db.log = nil
	db.logging.Store(false)
	if err = errors.Join(err, db.takeOver(&left)); err != nil {
		return db.poison(err)
	}
	return nil
}

// logCounts appends a batch without items, or ends the log if it has no room for that.
func (db *DB) logCounts(counts format.Counts) (logged bool, err error) {
	switch err := db.log.Append(wal.Batch{State: format.EncodeBatchState(db.stored.Load().Version, db.planned, nil, counts)}); {
	case errors.Is(err, wal.ErrSegmentFull):
		return false, db.endSharedLog()
	case err != nil:
		return false, db.poison(err)
	}
	db.levels.Load().active.counts.add(counts, db.config.Counter)
	return true, nil
}

// catchUp reads what other sharers have appended, and reports whether the opening is still usable.
func (db *DB) catchUp() bool {
	age := time.Since(db.sharing.opened)
	drift := db.config.Hooks.wall().Sub(db.sharing.wall) - age
	if db.usable() != nil || db.leftover || db.sharing.unjoined || age > longestOpening || drift.Abs() > largestDrift {
		return false
	}
	return db.log == nil || db.log.Follow(func(b wal.Batch) error {
		_, s, delta, counts, err := format.DecodeBatchState(b.State)
		if err != nil {
			return err
		}
		active := db.levels.Load().active
		db.replayBatch(active, b, counts)
		active.census.AddAll(delta)
		active.last.Store(&s)
		db.planned.Follow(s)
		return nil
	}) == nil
}

// NeedsRecovery reports whether a reader has found a log that only a writer can clear away. Until then every read must reopen the file.
func (db *DB) NeedsRecovery() bool { return db.sharing.unjoined }

// Unlock lets other processes write. Open and Relock return with the lock held.
func (db *DB) Unlock() error { return db.file.Unlock() }

// Relock takes the lock and catches up. After false the caller must call Open or Abandon.
func (db *DB) Relock() bool { return !db.config.ReadOnly && db.file.Relock() == nil && db.resume() }

// resume catches up under the lock, and releases it if the opening is outdated.
func (db *DB) resume() bool {
	if db.sharing.outdated = db.sharing.outdated || !db.catchUp(); db.sharing.outdated {
		_ = db.Unlock() // else the next opening times out
	}
	return !db.sharing.outdated
}

// keptFile returns the file of the sharer's last opening, if that may serve instead of a new one.
func (c *Config) keptFile() *boltfile.File {
	if s := c.Sharer; s != nil && s.Kept != nil && !c.ReadOnly && !s.Kept.config.ReadOnly && !s.Kept.sharing.outdated {
		return s.Kept.file
	}
	return nil
}

// Unshare is Relock that turns an opening without a log into that of an ordinary visitor, which ends with Close.
func (db *DB) Unshare() bool {
	if db.log != nil || !db.Relock() {
		return false
	}
	db.config.Sharer = nil
	return db.loadMemo() == nil
}

// Peek calls read without the lock, and reports whether what it has read was current.
func (db *DB) Peek(read func()) bool {
	if !db.catchUp() {
		return false
	}
	read()
	return db.file.Unchanged()
}

// Pending returns a function that makes durable what a sharer has read or written of a key, or of all keys if it is nil. The function
// must be called exactly once, needs no lock, and may run concurrently with other calls. Abandon waits for it.
func (db *DB) Pending(key []byte) (sync func() error) {
	needed := db.config.Sharer != nil && db.log != nil
	if needed && key != nil {
		e, _ := db.levels.Load().inMemory(key)
		needed = e.Version > db.sharing.synced.Load()
	}
	if !needed {
		return func() error { return nil }
	}
	pending, version := db.log.Pending(), db.planned.Version
	return func() error {
		if err := pending(); err != nil {
			return db.poison(err)
		}
		db.sharing.synced.Store(version)
		return nil
	}
}

// Leave is the last write of a sharer. The last one to leave removes the log, so that the file is complete by itself.
func (db *DB) Leave() error {
	if db.log != nil && db.log.Leave() {
		return db.endSharedLog()
	}
	return db.SaveCounts()
}

// Abandon is a sharer's Close. It writes nothing, and needs no lock.
func (db *DB) Abandon() error { return errors.Join(db.file.GiveUp(), db.closeLog()) }

// HasSharedLog reports whether sharers have a log beside the file at path.
func HasSharedLog(path string) bool { return wal.IsShared(path + wal.Suffix) }
