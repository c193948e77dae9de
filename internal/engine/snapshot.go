package engine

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

	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/checked"
	"github.com/idembolt/idem/internal/engine/clock"
	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/storage"
	"github.com/idembolt/idem/internal/platform/durable"
	"github.com/idembolt/idem/internal/platform/scratch"
)

// Snapshot returns a copy of the store at one moment, open for reading: everything that was acknowledged before the call is
// in it. It is an ordinary store in one file, which needs no log. Close removes it.
//
// The copy is verified: ErrCorrupt if Check finds anything in it. It is made in the store's directory or, if that fails, in the
// system's temporary directory or in scratch.Dir. Nothing is written to the store, but its file grows by what others write meanwhile.
func (db *DB) Snapshot(ctx context.Context) (*SnapshotFile, error) {
	if err := db.enter(ctx); err != nil {
		return nil, err
	}
	defer db.calls.leave()
	made, err := db.snapshotIn(ctx, filepath.Dir(db.path))
	for _, dir := range []string{os.TempDir(), scratch.Dir(ctx)} {
		if err == nil || dir == "" || errors.Is(err, storage.ErrCorrupt) || ctx.Err() != nil || db.usable() != nil {
			break
		}
		earlier := err
		if made, err = db.snapshotIn(ctx, dir); err != nil {
			err = fmt.Errorf("%w; in %s: %w", earlier, dir, err)
		}
	}
	return made, err
}

func (db *DB) snapshotIn(ctx context.Context, dir string) (*SnapshotFile, error) {
	name, err := filepath.Abs(filepath.Join(dir, filepath.Base(db.path)))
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
	db   *DB
	path string

	// For a restore: the highest version and the journal's digest of the store that the copy replaces.
	issued   uint64
	replaced []byte

	// As of the moment of the snapshot.
	state    format.State
	machine  clock.Machine
	segments []*segment // what the file does not have yet, oldest first
	copied   chan error
}

// make writes and verifies the file, and syncs nothing.
func (s *snapshot) make(ctx context.Context) error {
	if err := s.copy(ctx); err != nil {
		return full(s.db.readError(err))
	}
	err := s.recover(ctx)
	if poisoned := (*PoisonedError)(nil); errors.As(err, &poisoned) {
		err = poisoned.Cause // only the copy is poisoned
	}
	return full(err)
}

func (s *snapshot) remove() error {
	if err := os.Remove(s.path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// copy copies the file, and keeps what only the log has.
func (s *snapshot) copy(ctx context.Context) error {
	var err error
	if s.db.config.ReadOnly {
		err = s.begin(ctx)
	} else {
		s.db.levels.Load().active.Page(nil, nil, 1) // sorts the segment before writers have to wait for that
		err = s.db.write(ctx, &write{direct: true, plan: func(*batch) error { return s.begin(ctx) }})
	}
	if s.copied == nil {
		return err
	}
	return errors.Join(err, <-s.copied)
}

// begin begins to copy, and returns when the moment is captured. No batch may commit meanwhile.
func (s *snapshot) begin(ctx context.Context) error {
	if s.copied != nil {
		return nil // the moment was captured before its batch had to be planned again
	}
	s.copied = make(chan error, 1)
	s.state, s.machine = s.db.planned, s.db.foundMachine
	if !s.db.config.ReadOnly {
		s.state.Time = s.db.timeState(s.db.clock.Now())
		s.machine = *s.db.clock.Machine()
	}
	l := s.db.levels.Load()
	active, captured := l.active.capture(s.db.config.Counter), make(chan struct{})
	go func() {
		defer s.db.file.KeepSize()()
		s.copied <- s.db.file.View(func(tx *bolt.Tx) error {
			_, stored, err := format.ReadMeta(checked.Root(tx))
			if l.frozen != nil && s.db.flushing.generation > stored.Flushed {
				s.segments = append(s.segments, l.frozen)
			}
			close(captured)
			newest := active()
			newest.counts.add(s.db.readMemo(tx), s.db.config.Counter)
			s.segments = append(s.segments, newest)
			if err != nil {
				return err
			}
			return s.db.file.Copy(ctx, tx, s.path)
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

// capture returns a function that builds a copy of the segment as it is now.
func (s *segment) capture(counter format.Counter) func() *segment {
	c := newSegment()
	c.counts.add(s.counts.copy(), counter)
	c.census.AddAll(s.census.Copy())
	c.last.Store(s.last.Load())
	items, _ := s.Page(nil, nil, math.MaxInt)
	return func() *segment {
		for _, it := range items {
			c.Put(it.Key, it.Entry)
		}
		return c
	}
}

// recover makes a store of its own of the copy. It has another id, so that no journal of the original is ever taken for its
// own, and goes on with versions that the original will not give.
func (s *snapshot) recover(ctx context.Context) (err error) {
	c := s.db.config
	c = Config{
		Visitor: true, GiveUpLog: true, Scratch: true, SegmentBytes: c.SegmentBytes, Check: c.Check,
		Keep:  func(*clock.Clock, []byte) bool { return true }, // only the store knows its time and grace period
		Hooks: Hooks{Machine: c.Hooks.source()},
	}
	if s.db.config.Counter != nil {
		c.Counter = onlyAdds{s.db.config.Counter}
	}
	made, err := Open(ctx, s.path, c)
	if err != nil {
		return fmt.Errorf("open the copy: %w", err)
	}
	defer func() { err = errors.Join(err, made.Close()) }()
	if made.about.ID != s.db.about.ID {
		return fmt.Errorf("another process has removed the copy %s", s.path)
	}
	for _, unflushed := range s.segments {
		made.setLevels(func(l *levels) { l.active = unflushed })
		if err := made.flushAll(made.stored.Load().Flushed + 1); err != nil {
			return err
		}
	}
	id := make([]byte, len(s.db.about.ID))
	rand.Read(id)
	made.note(format.MetaID, id)
	made.note(format.MetaOrigin, format.Origin{ID: s.db.about.ID, At: s.state.Time.Now}.Encode())
	made.note(format.MetaNoLog, nil)
	made.note(format.MetaMachine, s.machine.Encode())
	made.note(format.MetaReplaced, s.replaced)
	err = made.update(true, made.clock.Now(), func(tx *format.Tx) error {
		tx.State.Version, tx.State.Time = max(s.state.Version, s.issued)+format.LostVersions, s.state.Time
		return errors.Join(format.StoredNotes.Repair(tx.Raw), format.StoredHours.Repair(tx.Raw)) // statistics must not prevent a backup
	}, nil)
	if err != nil {
		return err
	}
	return made.verify(ctx)
}

// verify returns the first finding of Check as ErrCorrupt.
func (db *DB) verify(ctx context.Context) error {
	var first error
	_, err := db.Check(ctx, Checker{Item: db.check, Report: func(_ Area, _ []byte, problem error) { first = cmp.Or(first, problem) }})
	if first != nil && !errors.Is(first, storage.ErrCorrupt) {
		first = fmt.Errorf("%w: %w", storage.ErrCorrupt, first)
	}
	return cmp.Or(first, err)
}

// onlyAdds is a Counter whose counts are for another store.
type onlyAdds struct{ format.Counter }

func (onlyAdds) Take(bool) format.Counts { return format.Counts{} }
func (onlyAdds) Pending() bool           { return false }

// SkipVersions makes all versions that are given from now on higher than above. It refuses a number that no store can have
// reached: the versions after it would run out.
func (db *DB) SkipVersions(ctx context.Context, above uint64) error {
	if above > math.MaxInt64 {
		return fmt.Errorf("%w: no store has given the version %d", storage.ErrInvalidInput, above)
	}
	return db.write(ctx, &write{direct: true, plan: func(b *batch) error {
		b.skips = b.skips || above > b.state.Version
		b.state.Version = max(b.state.Version, above)
		return nil
	}})
}
