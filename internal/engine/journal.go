package engine

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/idembolt/idem/internal/engine/boltfile"
	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/merge"
	"github.com/idembolt/idem/internal/engine/view"
	"github.com/idembolt/idem/internal/engine/wal"
	"github.com/idembolt/idem/internal/engine/writer"
	"github.com/idembolt/idem/internal/platform/disk"
)

// errMountedAlone explains why a file that is mounted alone has no journal: the journal would be
// lost with the container, and no process outside could read it.
var errMountedAlone = errors.New("the store is mounted as a single file: mount its directory instead")

// journal creates, flushes and removes a store's journal. Only the queue's leader uses it.
type journal struct {
	w      *writer.Writer
	merger *merge.Merger

	planned  format.State // of the last batch that was planned
	log      *wal.Log     // nil until the journal is created
	logging  atomic.Bool  // whether log is set, for goroutines other than the leader
	flushing *flush       // the last flush, or nil
	leftover string       // the path of an earlier holder's journal that a full disk keeps; flushing refers to it
}

// flush is a merge.Flush and its outcome.
type flush struct {
	merge.Flush
	done chan struct{}

	// These belong to the leader of the queue after done.
	err   error // why the flush failed
	pause backoff
}

// freeze replaces the active segment with next, and returns the flush that the caller must make.
func (j *journal) freeze(generation uint64, next *view.Segment) *flush {
	j.flushing = &flush{Flush: merge.Flush{Segment: j.w.Current().Active, Generation: generation}, done: make(chan struct{})}
	j.w.Change(func(l *view.View) { l.Frozen, l.Active = l.Active, next })
	return j.flushing
}

// createJournal makes the journal and says in the file that there is one, before it holds anything: without it the file would look
// whole and lack the newest items.
func (j *journal) createJournal(segmentBytes int64) error {
	if _, err := j.finishFlush(false); err != nil {
		return fmt.Errorf("flush the previous journal: %w", err)
	}
	if disk.IsMountPoint(j.w.Path) {
		return errMountedAlone
	}
	config := j.w.Config.Log
	config.Admit, config.SegmentBytes = j.admit, segmentBytes
	log, err := wal.Create(j.w.LogPath(), config, j.w.Stored().Flushed)
	if err != nil {
		return err
	}
	if err = disk.SyncDir(filepath.Dir(j.w.Path)); err == nil {
		j.w.Note(format.MetaNoLog, nil)
		err = j.w.Update(writer.Ordinary, func(tx *format.Tx) error { tx.Meta.RequireLog(); return nil }, nil)
	}
	if errors.Is(err, boltfile.ErrUnknown) {
		return j.w.Health.Poison(errors.Join(err, log.Close())) // the file may say already that there is a log
	}
	if err != nil {
		return errors.Join(err, log.Close(), os.Remove(j.w.LogPath()))
	}
	j.setJournal(log)
	return nil
}

// admit gives a new journal the access rights of the file. Every user of the file must be able to join a shared journal, whereas a service
// also works with a journal that only it can read.
func (j *journal) admit(log *os.File) error {
	info, err := j.w.File.Stat()
	if err == nil {
		err = disk.CopyAccess(log, j.w.Path, info, disk.ForJournal)
	}
	if !j.w.Config.Log.Shared {
		return nil
	}
	return err
}

func (j *journal) setJournal(log *wal.Log) {
	j.log = log
	j.logging.Store(log != nil)
}

// switchSegments continues in the other segment of the journal, and flushes the full one in the background.
func (j *journal) switchSegments() {
	f := j.freeze(j.log.Generation(), j.w.Current().Active.Successor())
	f.Background = true
	j.log.Switch()
	go func() {
		defer close(f.done)
		f.err = j.merger.Flush(&f.Flush)
		j.merger.Flushed(f.err)
	}()
}

// finishFlush returns a channel to wait for if the last flush is still running, and otherwise its outcome. It retries a flush that found no
// space: immediately if now is set, or else when its pause is over.
func (j *journal) finishFlush(now bool) (busy <-chan struct{}, err error) {
	f := j.flushing
	if f == nil {
		return nil, nil
	}
	f.Hurry.Store(true)
	select {
	case <-f.done:
	default:
		return f.done, nil
	}
	if boltfile.NoSpace(f.err) && (now || f.pause.isOver()) && j.w.Health.Usable() == nil {
		j.redoFlush(f)
	}
	return nil, f.err
}

// redoFlush flushes the frozen segment from its start, and removes a leftover journal afterwards.
func (j *journal) redoFlush(f *flush) {
	began := time.Now()
	if f.err = j.merger.DropUnfinished(); f.err == nil && j.w.Current().Frozen != nil {
		f.err = j.merger.Flush(&f.Flush)
	}
	if f.err == nil && j.leftover != "" {
		f.err = j.removeJournal(j.leftover)
	}
	f.pause.failed(began)
	j.merger.Flushed(f.err)
}

// recover makes the file complete after an opening: it takes over a journal that was not joined, and removes what a crash has left.
func (j *journal) recover(found *writer.Found) error {
	if left := found.Journal; j.log == nil && (left.Exists || found.HasLog) {
		if err := j.takeOver(left.Path, left.Exists, left.Generation, left.State); err != nil {
			return fmt.Errorf("replay the journal: %w", err)
		}
	}
	if found.Tolerated != nil && j.w.HasRewrites() {
		_ = j.w.Touch() // else the next commit repairs it
	}
	if !found.CleanRuns || j.w.HasCommitted() {
		return j.merger.DropUnfinished()
	}
	return nil
}

// takeOver flushes and removes a closed journal, whose items are in the active segment. If there is no space for that, they stay in
// memory as the frozen segment, and writes go to the file until finishFlush succeeds.
func (j *journal) takeOver(path string, exists bool, generation uint64, last format.State) error {
	f := j.freeze(generation, view.NewSegment())
	close(f.done)
	j.leftover, f.Last = path, j.release()
	if j.redoFlush(f); !boltfile.NoSpace(f.err) || !exists {
		return boltfile.AsFull(f.err)
	}
	newest := *j.w.Stored()
	newest.Follow(last) // the next commit continues after the journal's last batch
	j.w.SetStored(newest)
	return nil
}

// flushLog puts all that the log has into the file.
func (j *journal) flushLog() error {
	if f := j.flushing; f != nil {
		f.Hurry.Store(true)
		<-f.done
	}
	if j.w.Health.Usable() != nil {
		return nil
	}
	if _, err := j.finishFlush(true); err != nil || j.log == nil {
		return err
	}
	f := j.freeze(j.log.Generation(), view.NewSegment())
	defer close(f.done)
	f.err = j.merger.Flush(&f.Flush)
	return f.err
}

// retireJournal removes a closed journal whose items are all in the file.
func (j *journal) retireJournal(path string) error {
	if err := j.finalCommit(); err != nil {
		return err // and leave the log: the file says that it cannot do without
	}
	return j.removeJournal(path)
}

// removeJournal follows the commit that has released the journal.
func (j *journal) removeJournal(path string) error {
	if err := j.w.RemoveLog(path); err != nil {
		return err
	}
	j.leftover = ""
	return boltfile.UnlessNoSpace(j.w.File.CheckRoom()) // the flush may have used the reserve
}

// finalCommit releases the journal in a commit of its own.
func (j *journal) finalCommit() error {
	return boltfile.AsFull(j.w.Update(writer.Bulk, j.release(), nil))
}

// release returns the change that says in the file that it needs no log any more, and takes along
// the time and counts that no other commit has.
func (j *journal) release() func(*format.Tx) error {
	counts := sync.OnceValue(func() format.Counts { return j.w.TakeCounts(true) }) // a repair repeats the transaction
	return func(tx *format.Tx) error {
		tx.State.Time = j.w.TimeAfter(tx.State.Time, tx.Now)
		tx.Meta.ReleaseLog()
		return j.w.ApplyCounts(tx, counts())
	}
}

func (j *journal) closeLog() error {
	if j.log == nil {
		return nil
	}
	if err := j.log.Close(); !errors.Is(err, os.ErrClosed) { // a service closes a lost journal early
		return err
	}
	return nil
}
