package idem

import (
	"context"
	"errors"
	"time"

	"github.com/idembolt/idem/internal/engine"
	"github.com/idembolt/idem/internal/engine/clock"
	"github.com/idembolt/idem/internal/engine/groupcommit"
)

// This file is the group commit of a TransientStore: the writes that wait in one process take one
// lock, one append and one sync.

const (
	// maxSharedWrites and maxSharedBytes keep a group brief, because other processes wait for it, and
	// well within what goes through the journal.
	maxSharedWrites = 256
	maxSharedBytes  = 128 << 10
	// usualRecordBytes is about what a record takes in the journal besides its value.
	usualRecordBytes = 256
)

// sharedWrite is a write on its way through the queue.
type sharedWrite struct {
	ctx     context.Context //nolint:containedctx // that of its caller, who waits
	waiting turnWait
	datedBy *clock.Clock // of the opening by which the caller has dated the records

	records []Record
	later   int // as for putAll
	// single, unless nil, makes the write of the only record, with an error for a conflict. Otherwise
	// the write is that of putAll.
	single func(s *BoltStore, to applier) error

	err error
}

func (w *sharedWrite) size() (bytes int) {
	for i := range w.records {
		bytes += usualRecordBytes + len(w.records[i].Value)
	}
	return bytes
}

func (t *TransientStore) newWriteQueue() *groupcommit.Queue[*sharedWrite] {
	return &groupcommit.Queue[*sharedWrite]{
		Serve: t.serve, Size: (*sharedWrite).size, MaxOps: maxSharedWrites, MaxBytes: maxSharedBytes,
		Joins: func(_, _ *sharedWrite) bool { return true },
	}
}

// Create implements Store.
func (t *TransientStore) Create(ctx context.Context, rec Record) (Record, error) {
	return t.put(ctx, &rec, engine.Absent())
}

// Swap implements Store.
func (t *TransientStore) Swap(ctx context.Context, version uint64, rec Record) (Record, error) {
	return t.put(ctx, &rec, engine.At(version))
}

func (t *TransientStore) put(ctx context.Context, rec *Record, condition engine.Condition) (found Record, _ error) {
	w := &sharedWrite{records: []Record{*rec}}
	w.single = func(s *BoltStore, to applier) error {
		stored, err := s.put(ctx, to, &w.records[0], condition, false)
		if err != nil {
			found = stored
		}
		return err
	}
	if err := t.write(ctx, w); err != nil {
		return found, err
	}
	return w.records[0], nil
}

// Delete implements Store.
func (t *TransientStore) Delete(ctx context.Context, key Key, version uint64) error {
	remove := func(s *BoltStore, to applier) error { return s.remove(ctx, to, key, version) }
	return t.write(ctx, &sharedWrite{records: []Record{{Key: key}}, single: remove})
}

func (t *TransientStore) putAll(ctx context.Context, records []Record, later int) error {
	return t.write(ctx, &sharedWrite{records: records, later: later})
}

// write returns when w is durable, or has failed.
func (t *TransientStore) write(ctx context.Context, w *sharedWrite) error {
	w.ctx, w.waiting, w.datedBy = ctx, t.kept.beginWait(), t.last.Load()
	if !t.kept.enabled.Load() { // each write waits in line by itself
		t.serve(w, func() []*sharedWrite { return []*sharedWrite{w} })
	} else if err := t.writes.Do(ctx, w); err != nil {
		return err
	}
	return w.err
}

// serve waits for the file on behalf of the first write, so that the end of that wait affects no
// other. It then writes all that have queued meanwhile.
func (t *TransientStore) serve(first *sharedWrite, gather func() []*sharedWrite) {
	if first.err = t.waitedInVain(first.waiting); first.err != nil {
		return
	}
	group := []*sharedWrite{first}
	var full error // has the call remove expired records
	err := t.call(first.ctx, access{}, func(s *BoltStore) error {
		group = gather()
		var ready []*sharedWrite
		for _, w := range group {
			if w.err = t.prepare(s, w); w.err == nil {
				ready = append(ready, w)
			}
		}
		s.writeTogether(ready)
		for _, w := range ready {
			if w.err = withoutPoison(w.err); errors.Is(w.err, ErrFull) {
				full = w.err
			}
		}
		return full
	})
	if err != full { //nolint:errorlint // any other concerns the lock or the sync, and so every write
		for _, w := range group {
			w.err = err
		}
	}
}

// prepare fits the records of a write to the file, whose time may be ahead of the clock that dated
// them: only the first commit after a boot fixes store time, and an operator may reset it. A record
// then keeps its full lease and retention.
func (t *TransientStore) prepare(file *BoltStore, w *sharedWrite) error {
	for i := range w.records {
		rec := &w.records[i]
		if file.db.Clock() != w.datedBy {
			if ahead := file.Now().Sub(w.datedBy.Resumed()); ahead > time.Second {
				*rec = rec.shifted(ahead)
			}
		}
		if err := t.checkSecret(file, rec.Fingerprint); err != nil {
			return err
		}
	}
	return w.ctx.Err()
}

// writeTogether makes the writes in one commit, and sets their errors. Any that this leaves undone
// is made alone, so that it gets the answer that it would have had without the others.
func (s *BoltStore) writeTogether(group []*sharedWrite) {
	if len(group) < 2 {
		for _, w := range group {
			w.err = w.alone(s)
		}
		return
	}
	sets := make([]engine.Set, len(group))
	for i, w := range group {
		ops := make(opList, 0, len(w.records))
		if w.collect(s, &ops) == nil {
			sets[i] = engine.Set{Ops: ops, Later: w.later, More: hasClaim(w.records)}
		}
	}
	err := s.err(s.db.ApplyAll(context.WithoutCancel(group[0].ctx), sets))
	for i, w := range group {
		switch versions := sets[i].Versions; {
		case errors.Is(err, ErrFull), errors.Is(err, ErrInvalidInput), errors.Is(err, ErrCorrupt), sets[i].Ops == nil:
			w.err = w.alone(s)
		case err != nil:
			w.err = err
		case w.single != nil && versions[0] == 0:
			w.err = w.alone(s)
		default:
			setVersions(w.records, versions)
		}
	}
}

func (w *sharedWrite) alone(s *BoltStore) error {
	if w.single != nil {
		return w.single(s, s.db)
	}
	return s.putAll(w.ctx, w.records, w.later)
}

func (w *sharedWrite) collect(s *BoltStore, ops *opList) error {
	if w.single != nil {
		return w.single(s, ops)
	}
	return s.collect(w.ctx, ops, w.records)
}
