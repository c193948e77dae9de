package engine

import (
	"errors"
	"io/fs"
	"sync/atomic"
	"time"

	"github.com/idembolt/idem/internal/engine/boltfile"
	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/wal"
	"github.com/idembolt/idem/internal/engine/writer"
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
// opens the file again after any other change. The value lasts across those openings, and its methods act on the last one. See
// docs/adr/0025-sharing-a-file.md.
//
// A sharer makes one call at a time, and acts on a result only after Pending. It does not use transactions, relaxed writes or Shrink.
type Sharer struct {
	// kept is the current opening, or nil. Open waits in line and returns it if it is still usable. If every waiter reopened the
	// file instead, the line would move so slowly that every write had to join it.
	kept *sharing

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

// Keep makes a result of Open the sharer's opening, and abandons another one without writing anything. db may be nil.
func (s *Sharer) Keep(db *DB) {
	if s.kept != nil && s.kept.db != db {
		_ = s.kept.db.abandon() // it has nothing left to write
	}
	if s.kept = nil; db != nil {
		s.kept = db.pipeline.role.(*sharing)
	}
}

// reusable returns the file of the last opening, if that may serve instead of a new one.
func (s *Sharer) reusable(readOnly bool) *boltfile.File {
	if s == nil || s.kept == nil || readOnly || s.kept.w.Config.ReadOnly || s.kept.outdated {
		return nil
	}
	return s.kept.w.File
}

// NeedsRecovery reports whether a reader has found a log that only a writer can clear away. Until then every read must reopen the file.
func (s *Sharer) NeedsRecovery() bool { return s.kept != nil && s.kept.unjoined }

// Unlock lets other processes write. Open and Relock return with the lock held.
func (s *Sharer) Unlock() error { return s.kept.w.File.Unlock() }

// Relock takes the lock and catches up. After false the caller must call Open.
func (s *Sharer) Relock() bool {
	k := s.kept
	return k != nil && !k.w.Config.ReadOnly && k.w.File.Relock() == nil && k.resume()
}

// Unshare is Relock that turns an opening without a log into that of an ordinary visitor, which the caller must close.
func (s *Sharer) Unshare() bool {
	k := s.kept
	if k == nil || k.log != nil || !s.Relock() || k.w.LoadMemo() != nil {
		return false
	}
	k.role, s.kept = direct{k.pipeline}, nil
	return true
}

// Peek calls read without the lock, and reports whether what it has read was current.
func (s *Sharer) Peek(read func()) bool {
	if s.kept == nil || !s.kept.catchUp() {
		return false
	}
	read()
	return s.kept.w.File.Unchanged()
}

// Pending returns a function that makes durable what the sharer has read or written of a key, or of all keys if it is nil. The function
// must be called exactly once, needs no lock, and may run concurrently with other calls. Keep waits for it.
func (s *Sharer) Pending(key []byte) (sync func() error) { return s.kept.pending(key) }

// Leave is the last write of a sharer. The last one to leave removes the log, so that the file is complete by itself.
func (s *Sharer) Leave() error {
	k := s.kept
	if k.log != nil && k.log.Leave() {
		return k.segmentFull()
	}
	return k.db.SaveCounts()
}

// HasSharedLog reports whether sharers have a log beside the file at path.
func HasSharedLog(path string) bool { return wal.IsShared(path + wal.Suffix) }

// sharing is the role of one opening by a sharer.
type sharing struct {
	direct
	db     *DB
	sharer *Sharer
	eager  bool             // it begins a log with the first commit
	now    func() time.Time // the wall clock

	opened, wall time.Time
	unjoined     bool          // a reader cannot follow the log that it found
	outdated     bool          // it has failed to catch up
	synced       atomic.Uint64 // a version up to which the log is durable
}

func (s *sharing) start(found *writer.Found) error {
	s.opened, s.wall = time.Now(), s.now()
	s.w.BeforeCommit = func() error { return s.pending(nil)() } // the commit may depend on any batch
	readOnly, left := s.w.Config.ReadOnly, found.Journal
	if found.HasLog && left.Joinable && (readOnly || s.w.ClockIsSaved()) && !fileid.IsMountPoint(s.w.Path) {
		log, _ := wal.Join(s.w.LogPath(), s.w.Config.Log, left.Recovered, found.State.Flushed) // else its batches were read, and a writer flushes them
		s.setLog(log)
	}
	s.unjoined = s.log == nil && found.HasLog && readOnly
	if s.log != nil && !readOnly {
		if err := boltfile.UnlessNoSpace(s.w.File.CheckRoom()); err != nil { // see batch.Batch.Admit
			return err
		}
	}
	return s.recover(found)
}

func (s *sharing) finish(flushed error) error {
	if flushed == nil && s.log != nil && !s.w.Config.ReadOnly {
		return s.retireLog()
	}
	return s.direct.finish(flushed)
}

func (s *sharing) wantsLog() bool { return s.eager || s.sharer.isBusy() }

func (s *sharing) beginLog() bool {
	if s.sharer.guest {
		return false
	}
	durable.RemoveLeftovers(s.w.LogPath())
	info, err := s.w.File.Stat()
	if err != nil || s.w.File.CheckRoom() != nil {
		return false
	}
	s.w.Config.Log.Like = info
	err = s.createLog()
	s.sharer.guest = errors.Is(err, fs.ErrPermission) || errors.Is(err, errMountedAlone)
	return err == nil
}

// segmentFull flushes and removes the log. On a full disk it becomes a leftover.
func (s *sharing) segmentFull() error {
	if err := s.pending(nil)(); err != nil {
		return err
	}
	generation, err := s.log.Generation(), s.log.Close()
	s.setLog(nil)
	if err = errors.Join(err, s.takeOver(true, generation, s.planned)); err != nil {
		return s.w.Health.Poison(err)
	}
	return nil
}

// logCounts appends a batch without items, or ends the log if it has no room for that.
func (s *sharing) logCounts(counts format.Counts) (logged bool, err error) {
	switch err := s.log.Append(wal.Batch{State: format.EncodeBatchState(s.w.Stored().Version, s.planned, nil, counts)}); {
	case errors.Is(err, wal.ErrSegmentFull):
		return false, s.segmentFull()
	case err != nil:
		return false, s.w.Health.Poison(err)
	}
	s.w.Current().Active.Counts.Add(counts, s.w.Counter)
	return true, nil
}

// catchUp reads what other sharers have appended, and reports whether the opening is still usable.
func (s *sharing) catchUp() bool {
	age := time.Since(s.opened)
	drift := s.now().Sub(s.wall) - age
	if s.w.Health.Usable() != nil || s.leftover || s.unjoined || age > longestOpening || drift.Abs() > largestDrift {
		return false
	}
	return s.log == nil || s.log.Follow(func(b wal.Batch) error {
		state, err := s.w.Follow(b)
		s.planned.Follow(state)
		return err
	}) == nil
}

// resume catches up under the lock, and releases it if the opening is outdated.
func (s *sharing) resume() bool {
	if s.outdated = s.outdated || !s.catchUp(); s.outdated {
		_ = s.w.File.Unlock() // else the next opening times out
	}
	return !s.outdated
}

func (s *sharing) pending(key []byte) (sync func() error) {
	needed := s != nil && s.log != nil
	if needed && key != nil {
		e, _ := s.w.Current().InMemory(key)
		needed = e.Version > s.synced.Load()
	}
	if !needed {
		return func() error { return nil }
	}
	pending, version := s.log.Pending(), s.planned.Version
	return func() error {
		if err := pending(); err != nil {
			return s.w.Health.Poison(err)
		}
		s.synced.Store(version)
		return nil
	}
}
