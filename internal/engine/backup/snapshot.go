// Package backup makes verified copies of a store, and restores them.
package backup

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"strconv"

	"github.com/idembolt/idem/internal/engine/boltfile"
	"github.com/idembolt/idem/internal/engine/clock"
	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/health"
	"github.com/idembolt/idem/internal/engine/memo"
	"github.com/idembolt/idem/internal/engine/merge"
	"github.com/idembolt/idem/internal/engine/pagewalk"
	"github.com/idembolt/idem/internal/engine/recovery"
	"github.com/idembolt/idem/internal/engine/storage"
	"github.com/idembolt/idem/internal/engine/view"
	"github.com/idembolt/idem/internal/engine/view/live"
	"github.com/idembolt/idem/internal/engine/wal"
	"github.com/idembolt/idem/internal/engine/writer"
	"github.com/idembolt/idem/internal/platform/disk"
)

// Snapshot returns a copy of the store at one moment, open for reading: everything that was acknowledged before the call is
// in it. It is an ordinary store in one file, which needs no log. Close removes it.
//
// The copy is verified: ErrCorrupt if recovery.Check finds anything in it. It is made in the store's directory or, if that fails, in the
// system's temporary directory or in a spare one. Nothing is written to the store, but its file grows by what others write meanwhile.
func (db Source) Snapshot(ctx context.Context, spare ...string) (*SnapshotFile, error) {
	if err := db.reader.Health.Enter(ctx); err != nil {
		return nil, err
	}
	defer db.reader.Health.Leave()
	made, err := db.snapshotIn(ctx, filepath.Dir(db.path))
	for _, dir := range append([]string{os.TempDir()}, spare...) {
		if err == nil || dir == "" || errors.Is(err, storage.ErrCorrupt) || errors.Is(err, live.ErrBusy) || ctx.Err() != nil || db.reader.Health.Usable() != nil {
			break
		}
		if errors.Is(err, errSecondMap) { // another directory has no more address space
			break
		}
		earlier := err
		if made, err = db.snapshotIn(ctx, dir); err != nil {
			err = fmt.Errorf("%w; in %s: %w", earlier, dir, err)
		}
	}
	return made, err
}

func (db Source) snapshotIn(ctx context.Context, dir string) (*SnapshotFile, error) {
	dir, err := disk.AbsPath(dir)
	if err != nil {
		return nil, err
	}
	name := filepath.Join(dir, filepath.Base(db.path))
	disk.RemoveAbandoned(name)
	s := &snapshot{db: db, path: disk.TemporaryName(name)}
	if err := s.make(ctx); err != nil {
		_ = s.remove() // on a read-only disk this fails even without a file
		return nil, err
	}
	f, err := os.Open(s.path)
	if err != nil {
		return nil, errors.Join(err, s.remove())
	}
	_ = s.remove() // at once, where the system allows it: nobody else is to do it after a crash
	return &SnapshotFile{f}, nil
}

// SnapshotFile is a snapshot. It lasts until it is closed.
type SnapshotFile struct{ *os.File }

// Close removes the snapshot.
func (f *SnapshotFile) Close() error {
	err := f.File.Close()
	if removed := os.Remove(f.Name()); !errors.Is(removed, fs.ErrNotExist) {
		err = errors.Join(err, removed)
	}
	return err
}

// snapshot is a snapshot that is made.
type snapshot struct {
	db   Source
	path string

	// For a restore: the highest version and the journal's digest of the store that the copy replaces.
	issued   uint64
	replaced []byte
	// counts is the memo of a source that has no Counter to add it with, or nil.
	counts *memo.Memo

	remainder
}

// make writes and verifies the file, and syncs nothing.
func (s *snapshot) make(ctx context.Context) (err error) {
	if s.remainder, err = s.db.copy(ctx, s.path); err != nil {
		return boltfile.AsFull(s.db.reader.Health.ReadError(err))
	}
	err = s.recover(ctx)
	if poisoned := (*health.PoisonedError)(nil); errors.As(err, &poisoned) {
		err = poisoned.Cause // only the copy is poisoned
	}
	return explainSecondMap(boltfile.AsFull(err), strconv.IntSize)
}

func (s *snapshot) remove() error {
	if err := os.Remove(s.path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// recover makes a store of its own of the copy. It has another id, so that no journal of the original is ever taken for its
// own, and goes on with versions that the original will not give. It repairs nothing: a snapshot must not hide corruption.
func (s *snapshot) recover(ctx context.Context) (err error) {
	c := writer.Config{
		Visitor: true, GiveUpLog: true, Scratch: true, Rules: s.db.reader.Rules, Source: s.db.config.Source,
		Log: wal.Config{SegmentBytes: s.db.config.Log.SegmentBytes},
	}
	c.Keep = func(*clock.Clock, []byte) bool { return true } // only the store knows its time and grace period
	made, _, err := writer.Open(ctx, s.path, c)
	if err != nil {
		return fmt.Errorf("open the copy: %w", err)
	}
	defer func() { err = errors.Join(err, made.Close()) }()
	if made.About.ID != s.db.reader.About.ID {
		return fmt.Errorf("another process has removed the copy %s", s.path)
	}
	if err := s.flush(made); err != nil {
		return err
	}
	id := make([]byte, len(s.db.reader.About.ID))
	rand.Read(id)
	err = made.Update(writer.Bulk, func(tx *format.Tx) error {
		tx.State.Version, tx.State.Time = max(s.state.Version, s.issued)+format.LostVersions, s.state.Time
		tx.Meta.Set(format.MetaID, id)
		tx.Meta.Set(format.MetaOrigin, format.Origin{ID: s.db.reader.About.ID, At: s.state.Time.Now}.Encode())
		tx.Meta.ReleaseLog()
		tx.Meta.Set(format.MetaNoLog, nil)
		tx.Meta.Set(format.MetaMachine, s.machine.Encode())
		tx.Meta.Set(format.MetaReplaced, s.replaced)
		return errors.Join(format.StoredNotes.Repair(tx.Raw), format.StoredHours.Repair(tx.Raw)) // statistics must not prevent a backup
	}, nil)
	if err != nil {
		return err
	}
	if last, err := pagewalk.ReadMeta(made.File, math.MaxUint64); err == nil && s.counts != nil {
		s.counts.CopyTo(made.File, last)
	}
	return verify(ctx, made)
}

// flush writes the segments to the copy.
func (s *snapshot) flush(made *writer.Writer) error {
	merger := merge.New(made)
	if err := merger.DropUnfinished(); err != nil {
		return err
	}
	for _, unflushed := range s.segments {
		made.Change(func(l *view.View) { l.Frozen = unflushed })
		if err := merger.Flush(&merge.Flush{Segment: unflushed, Generation: made.Stored().Flushed + 1}); err != nil {
			return err
		}
	}
	return nil
}

// verify returns the first finding of Check as ErrCorrupt.
func verify(ctx context.Context, made *writer.Writer) error {
	var first error
	_, err := recovery.Check(ctx, made, recovery.Checker{Item: made.CheckValue, Report: func(_ recovery.Area, _ []byte, problem error) { first = cmp.Or(first, problem) }})
	if first != nil && !errors.Is(first, storage.ErrCorrupt) {
		first = fmt.Errorf("%w: %w", storage.ErrCorrupt, first)
	}
	return cmp.Or(first, err)
}
