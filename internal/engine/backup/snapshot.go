// Package backup makes verified copies of a store, and restores them.
package backup

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/boltfile"
	"github.com/idembolt/idem/internal/engine/checked"
	"github.com/idembolt/idem/internal/engine/clock"
	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/health"
	"github.com/idembolt/idem/internal/engine/merge"
	"github.com/idembolt/idem/internal/engine/recovery"
	"github.com/idembolt/idem/internal/engine/storage"
	"github.com/idembolt/idem/internal/engine/view"
	"github.com/idembolt/idem/internal/engine/view/live"
	"github.com/idembolt/idem/internal/engine/wal"
	"github.com/idembolt/idem/internal/engine/writer"
	"github.com/idembolt/idem/internal/platform/durable"
	"github.com/idembolt/idem/internal/platform/scratch"
)

// Source is a store that can be copied.
type Source struct {
	*writer.Writer
	// Pause calls capture while no batch commits, possibly more than once.
	Pause func(ctx context.Context, capture func(Moment) error) error
	// Held, unless nil, reads a file that another process holds. It replaces Pause and the file of Writer.
	Held *live.Store
}

// Moment is what only a store's commit pipeline knows.
type Moment struct {
	Newest format.State
	Frozen uint64 // the generation of the frozen segment, if there is one
}

// Still returns the source of a store that nobody writes to.
func Still(w *writer.Writer, newest format.State) Source {
	return Source{Writer: w, Pause: func(_ context.Context, capture func(Moment) error) error { return capture(Moment{Newest: newest}) }}
}

// Snapshot returns a copy of the store at one moment, open for reading: everything that was acknowledged before the call is
// in it. It is an ordinary store in one file, which needs no log. Close removes it.
//
// The copy is verified: ErrCorrupt if recovery.Check finds anything in it. It is made in the store's directory or, if that fails, in the
// system's temporary directory or in scratch.Dir. Nothing is written to the store, but its file grows by what others write meanwhile.
func (db Source) Snapshot(ctx context.Context) (*SnapshotFile, error) {
	if err := db.Health.Enter(ctx); err != nil {
		return nil, err
	}
	defer db.Health.Leave()
	made, err := db.snapshotIn(ctx, filepath.Dir(db.Path))
	for _, dir := range []string{os.TempDir(), scratch.Dir(ctx)} {
		if err == nil || dir == "" || errors.Is(err, storage.ErrCorrupt) || errors.Is(err, live.ErrBusy) || ctx.Err() != nil || db.Health.Usable() != nil {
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
	name, err := filepath.Abs(filepath.Join(dir, filepath.Base(db.Path)))
	if err != nil {
		return nil, err
	}
	durable.RemoveAbandoned(name)
	s := &snapshot{db: db, path: durable.TemporaryName(name)}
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

	// As of the moment of the snapshot.
	state    format.State
	machine  clock.Machine
	segments []*view.Segment // what the file does not have yet, oldest first
	copied   chan error
}

// make writes and verifies the file, and syncs nothing.
func (s *snapshot) make(ctx context.Context) error {
	if err := s.copy(ctx); err != nil {
		return boltfile.AsFull(s.db.Health.ReadError(err))
	}
	err := s.recover(ctx)
	if poisoned := (*health.PoisonedError)(nil); errors.As(err, &poisoned) {
		err = poisoned.Cause // only the copy is poisoned
	}
	return boltfile.AsFull(err)
}

func (s *snapshot) remove() error {
	if err := os.Remove(s.path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// copy copies the file, and keeps what only the log has.
func (s *snapshot) copy(ctx context.Context) (err error) {
	if s.db.Held != nil {
		s.state, s.segments, err = s.db.Held.Copy(ctx, s.path)
		if now := s.db.Clock.Now(); now.After(s.state.Time.Now) {
			s.state.Time = s.db.TimeState(now)
		}
		s.machine = *s.db.Clock.Machine()
		return err
	}
	s.db.Current().Active.Page(nil, nil, 1) // sorts the segment before writers have to wait for that
	err = s.db.Pause(ctx, func(at Moment) error { return s.begin(ctx, at) })
	if s.copied == nil {
		return err
	}
	return errors.Join(err, <-s.copied)
}

// begin begins to copy, and returns when the moment is captured. No batch may commit meanwhile.
func (s *snapshot) begin(ctx context.Context, at Moment) error {
	if s.copied != nil {
		return nil // the moment was captured before its batch had to be planned again
	}
	s.copied = make(chan error, 1)
	s.state, s.machine = at.Newest, s.db.FoundMachine
	if !s.db.Config.ReadOnly {
		s.state.Time = s.db.TimeState(s.db.Clock.Now())
		s.machine = *s.db.Clock.Machine()
	}
	l := s.db.Current()
	active, captured := l.Active.Capture(s.db.Counter), make(chan struct{})
	go func() {
		defer s.db.File.KeepSize()()
		s.copied <- s.db.File.View(func(tx *bolt.Tx) error {
			_, stored, err := format.ReadMeta(checked.Root(tx))
			if l.Frozen != nil && at.Frozen > stored.Flushed {
				s.segments = append(s.segments, l.Frozen)
			}
			close(captured)
			newest := active()
			newest.Counts.Add(s.db.ReadMemo(checked.Root(tx).Commit()), s.db.Counter)
			s.segments = append(s.segments, newest)
			if err != nil {
				return err
			}
			return s.db.File.Copy(ctx, tx, s.path)
		})
		close(s.copied)
	}()
	select {
	case <-captured:
	case err := <-s.copied:
		return err
	}
	return nil
}

// recover makes a store of its own of the copy. It has another id, so that no journal of the original is ever taken for its
// own, and goes on with versions that the original will not give. It repairs nothing: a snapshot must not hide corruption.
func (s *snapshot) recover(ctx context.Context) (err error) {
	c := writer.Config{
		Visitor: true, GiveUpLog: true, Scratch: true, Rules: s.db.Rules, Source: s.db.Config.Source,
		Log: wal.Config{SegmentBytes: s.db.Config.Log.SegmentBytes},
	}
	c.Keep = func(*clock.Clock, []byte) bool { return true } // only the store knows its time and grace period
	made, _, err := writer.Open(ctx, s.path, c)
	if err != nil {
		return fmt.Errorf("open the copy: %w", err)
	}
	defer func() { err = errors.Join(err, made.Close()) }()
	if made.About.ID != s.db.About.ID {
		return fmt.Errorf("another process has removed the copy %s", s.path)
	}
	if err := s.flush(made); err != nil {
		return err
	}
	id := make([]byte, len(s.db.About.ID))
	rand.Read(id)
	err = made.Update(writer.Bulk, func(tx *format.Tx) error {
		tx.State.Version, tx.State.Time = max(s.state.Version, s.issued)+format.LostVersions, s.state.Time
		tx.Meta.Set(format.MetaID, id)
		tx.Meta.Set(format.MetaOrigin, format.Origin{ID: s.db.About.ID, At: s.state.Time.Now}.Encode())
		tx.Meta.Set(format.MetaLog, nil)
		tx.Meta.Set(format.MetaNoLog, nil)
		tx.Meta.Set(format.MetaMachine, s.machine.Encode())
		tx.Meta.Set(format.MetaReplaced, s.replaced)
		return errors.Join(format.StoredNotes.Repair(tx.Raw), format.StoredHours.Repair(tx.Raw)) // statistics must not prevent a backup
	}, nil)
	if err != nil {
		return err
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
