package engine

import (
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/idembolt/idem/internal/engine/boltfile"
	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/item"
	"github.com/idembolt/idem/internal/engine/memtable"
	"github.com/idembolt/idem/internal/engine/pagewalk"
	"github.com/idembolt/idem/internal/engine/storage"
	"github.com/idembolt/idem/internal/engine/wal"
	"github.com/idembolt/idem/internal/platform/durable"
	"github.com/idembolt/idem/internal/platform/fileid"
)

// logAfter is how many commits a holder makes before it begins a log: one that writes only a little should not have to fill two
// segments first.
const logAfter = 32

// errMountedAlone is why a file in a container has no log: the log would be lost with the container, and nobody outside could read it.
var errMountedAlone = errors.New("the store is mounted as a single file: mount its directory instead")

// useLog reports whether there is a log, and makes it when it is time to. If it cannot be made the file does, which is noted
// there, and after as many commits it is tried again.
func (db *DB) useLog() bool {
	if db.keepsFormat.Load() {
		return false
	}
	if s := db.config.Sharer; s != nil && db.log == nil {
		return (db.logAfter == 0 || s.isBusy()) && db.beginSharedLog()
	}
	if db.log != nil || db.config.Visitor {
		return db.log != nil
	}
	if db.logAfter > 0 {
		db.logAfter--
		return false
	}
	if err := db.beginLog(); err != nil {
		db.note(format.MetaNoLog, []byte(boltfile.Explain(err).Error()))
		db.logAfter = logAfter
		return false
	}
	return true
}

// beginLog makes the log and says in the file that there is one, before it holds anything: without it the file would look
// whole and lack the newest items.
func (db *DB) beginLog() error {
	if _, err := db.finishFlush(false); err != nil {
		return fmt.Errorf("flush the previous journal: %w", err)
	}
	if fileid.IsMountPoint(db.path) {
		return errMountedAlone
	}
	log, err := wal.Create(db.logPath(), db.logConfig, db.stored.Load().Flushed)
	if err != nil {
		return err
	}
	if err = durable.SyncDir(filepath.Dir(db.path)); err == nil {
		db.note(format.MetaNoLog, nil)
		err = db.update(false, db.clock.Now(), func(tx *format.Tx) error { tx.Meta.Set(format.MetaLog, []byte{1}); return nil }, nil)
	}
	if errors.Is(err, boltfile.ErrUnknown) {
		return db.poison(errors.Join(err, log.Close())) // the file may say already that there is a log
	}
	if err != nil {
		return errors.Join(err, log.Close(), os.Remove(db.logPath()))
	}
	db.log = log
	db.logging.Store(true)
	return nil
}

func (db *DB) logPath() string { return db.path + wal.Suffix }

// leftLog is what an earlier holder has left in the log.
type leftLog struct {
	exists     bool
	recovered  wal.Recovered
	generation uint64
	state      format.State // of the last batch
	census     format.Census
	uncounted  bool // an earlier build has written it, which kept no census
	counts     []format.Counts
}

// readLog reads the log and makes it durable, because a partial flush must not get ahead of it. Batches that the file has are left out.
func (db *DB) readLog(found *format.Stored) (left leftLog, err error) {
	left.generation, left.census = found.State.Flushed, make(format.Census)
	recovered, err := wal.Read(db.logPath(), db.logConfig, found.State.Flushed)
	switch {
	case errors.Is(err, fs.ErrNotExist) && found.HasLog && !db.config.GiveUpLog:
		advice := "put it back, or give it up with idemctl reset-journal"
		if fileid.IsMountPoint(db.path) {
			advice = "the store is mounted as a single file, so look for the journal next to the original file and mount that directory; " +
				"use idemctl reset-journal only if the journal is lost"
		}
		return left, fmt.Errorf("%w: %s is missing, and with it the newest records: %s", storage.ErrJournal, db.logPath(), advice)
	case errors.Is(err, fs.ErrNotExist):
		if found.HasLog {
			left.generation += 2 // whose batches do not count any more, should they come back
			left.state = found.State
			left.state.Version += format.LostVersions
		}
		return left, nil
	case err != nil:
		return left, logError(err)
	}
	left.exists, left.recovered, left.generation = true, recovered, recovered.Generation
	for _, b := range recovered.Batches {
		version, s, delta, counts, err := format.DecodeBatchState(b.State)
		if err == nil && version > found.State.Version {
			err = fmt.Errorf("%w: it was written for a file with version %d, this one has %d", wal.ErrForeign, version, found.State.Version)
		}
		if err != nil {
			return left, logError(fmt.Errorf("read journal %s: %w", db.logPath(), err))
		}
		left.state.Follow(s)
		left.census.AddAll(delta)
		left.uncounted = left.uncounted || delta == nil
		left.counts = append(left.counts, counts)
	}
	return left, nil
}

// logError gives the log's errors their meaning here.
func logError(err error) error {
	switch {
	case errors.Is(err, wal.ErrCorrupt):
		return fmt.Errorf("%w: %w", storage.ErrCorrupt, err)
	case errors.Is(err, wal.ErrFormat): // no checksum covers the number
		return fmt.Errorf("%w, or %w: %w: if no newer release has used the store, run idemctl salvage", storage.ErrFormat, storage.ErrCorrupt, err)
	case errors.Is(err, wal.ErrForeign):
		cause := strings.Replace(err.Error(), ": "+wal.ErrForeign.Error(), "", 1) // ErrJournal says the same
		return fmt.Errorf("%w: %s: restore the matching store file, or move the -wal file aside and run idemctl reset-journal to abandon its records", storage.ErrJournal, cause)
	}
	return err
}

// replay puts what was left in the log into the active segment, but for what the file has newer.
func (db *DB) replay(left leftLog) error {
	active := db.levels.Load().active
	for i, b := range left.recovered.Batches {
		db.replayBatch(active, b, left.counts[i])
	}
	if left.state.Version > 0 {
		active.last.Store(&left.state)
	}
	active.census.AddAll(left.census)
	items, _ := active.Page(nil, nil, math.MaxInt)
	compare := func(root pagewalk.Bucket) error {
		stored, now := db.stored.Load(), db.clock.Now()
		for _, it := range items {
			old, err := format.ReadTree(root, db.levels.Load().runs).Get(it.Key)
			if old != nil && !item.IsWhole(it.Key, old) {
				old, err = nil, db.check(it.Key, old)
			}
			doubtful := err != nil && it.Version <= stored.Version // the unreadable item may be newer
			if doubtful && !db.config.ReadOnly {
				return err
			}
			if doubtful || stored.IsNewer(old, it.Version+1) {
				active.Put(it.Key, memtable.Entry{Version: it.Version + 1, InFile: true})
			} else if left.uncounted {
				db.recount(active, old, it.Value, now)
			}
		}
		return nil
	}
	return db.repairing(db.stored.Load().Version, func() error { return db.file.Read(compare) })
}

func (db *DB) replayBatch(s *segment, b wal.Batch, counts format.Counts) {
	for _, e := range b.Entries {
		s.Put(e.Key, memtable.Entry{Version: e.Version, Value: e.Value, NewKey: e.Mark})
		if e.Mark {
			s.counts.forget(e.Key)
		}
	}
	if db.config.Counter != nil {
		s.counts.add(counts, db.config.Counter)
	}
}

// recount enters into the census of a segment that one value has replaced another; nil stands for none.
func (db *DB) recount(s *segment, old, value []byte, now time.Time) {
	c := make(format.Census)
	if len(old) > item.HeadBytes {
		c.Leave(db.clock, old, now)
	}
	if value != nil {
		c.Enter(value, now)
	}
	s.census.AddAll(c)
}

// takeOver flushes and removes the log of an earlier holder, which replay has read. If there is no space for that, or the file keeps
// its format, its items stay in memory as the frozen segment, and writes go to the file until finishFlush succeeds.
func (db *DB) takeOver(left *leftLog) error {
	f := db.newFlush(db.levels.Load().active, left.generation)
	close(f.done)
	db.setLevels(func(l *levels) { l.frozen, l.active = l.active, newSegment() })
	db.flushing, db.leftover = f, true
	if db.keepsFormat.Load() && left.exists {
		f.err = errFlushPostponed
	} else if db.redoFlush(f); !noSpace(f.err) || !left.exists {
		return full(f.err)
	}
	newest := *db.stored.Load()
	newest.Follow(left.state)
	db.stored.Store(&newest)
	return nil
}

// retireLog removes a closed log whose items are all in the file.
func (db *DB) retireLog() error {
	if err := db.finalCommit(); err != nil {
		return err // and leave the log: the file says that it cannot do without
	}
	if err := db.removeLog(); err != nil {
		return err
	}
	db.leftover = false
	return unlessNoSpace(db.file.CheckRoom()) // the flush may have used the reserve
}

// removeLog removes the log, which the file does not need any more.
func (db *DB) removeLog() error {
	switch err := os.Remove(db.logPath()); {
	case errors.Is(err, fs.ErrPermission) && db.config.Visitor && HasSharedLog(db.path):
		return nil // left to its owner
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		return err
	}
	return durable.SyncDir(filepath.Dir(db.path))
}

func (db *DB) closeLog() error {
	if db.log == nil {
		return nil
	}
	return db.log.Close()
}
