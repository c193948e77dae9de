package engine

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/idembolt/idem/internal/engine/boltfile"
	"github.com/idembolt/idem/internal/engine/clock"
	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/groupcommit"
	"github.com/idembolt/idem/internal/engine/memtable"
	"github.com/idembolt/idem/internal/engine/storage"
	"github.com/idembolt/idem/internal/engine/wal"
)

const (
	// relaxedDelay is how long a relaxed operation may wait for a sync that is made anyway.
	relaxedDelay = 2 * time.Millisecond

	// maxBatchOps and maxBatchBytes bound one batch.
	maxBatchOps   = 1024
	maxBatchBytes = 8 << 20
	// writeOverhead is what an operation takes in the log at most beside its key and value, and
	// batchOverhead what the batch does.
	writeOverhead = 64
	batchOverhead = format.StateBytes + 1024
)

type group = []*groupcommit.Op[*write]

// writeGroup writes the operations of a group in one batch, if that can be. See groupcommit.Queue.
func (db *DB) writeGroup(ops group) (busy <-chan struct{}) {
	defer db.resumeHousekeeping()
	logged := !slices.ContainsFunc(ops, func(op *groupcommit.Op[*write]) bool { return op.Value.direct }) && db.useLog()
	if d := db.deferred; d != nil && d.logged != logged {
		db.deferred = nil
		db.commit(d)
	}
	if logged {
		if busy, logged = db.makeRoom(ops); busy != nil {
			return busy
		}
	}
	b := db.deferred
	if db.deferred = nil; b == nil {
		b = db.newBatch(logged)
	}
	b.logged = logged
	if err := db.plan(b, ops); err != nil {
		b.fail(err)
		return nil
	}
	if len(ops) > 0 && b.mayWait() {
		db.putOff(b)
		return nil
	}
	db.commit(b)
	return nil
}

// makeRoom makes sure that a group fits into the segment of the log that is written. It reports false if it
// has to go to the file, since there is no space to flush the log.
func (db *DB) makeRoom(ops group) (busy <-chan struct{}, logged bool) {
	need := int64(batchOverhead)
	if db.deferred != nil {
		need = db.deferred.bytes
	}
	for _, op := range ops {
		need += int64(op.Value.size + writeOverhead)
	}
	if need <= db.log.Room() {
		return nil, true
	}
	busy, err := db.rotate()
	return busy, err == nil && (db.log != nil || db.beginSharedLog())
}

// plan adds operations to a batch and sets the outcome of each by its plan. It returns an error if none of
// them could be made durable.
func (db *DB) plan(b *batch, ops group) error {
	for _, op := range ops {
		b.writes = append(b.writes, op.Value)
		b.bytes += int64(op.Value.size + writeOverhead)
	}
	if err := db.usable(); err != nil {
		return err
	}
	if err := db.checkIdentity(); err != nil {
		return err
	}
	b.now = db.clock.Now()
	for _, op := range ops {
		w := op.Value
		w.err = db.readError(w.plan(b))
		if err := db.usable(); err != nil {
			return err // bbolt's locks may be held after a fault: going on could wait for ever
		}
		if w.relaxed {
			op.Answer()
		}
	}
	return nil
}

// fail sets the outcome of the batch, and of every operation whose caller still waits for it.
func (b *batch) fail(err error) {
	b.err = err
	for _, w := range b.writes {
		if !w.relaxed {
			w.err = err
		}
	}
}

// mayWait reports whether nobody waits for the batch, it is not old, and there is room for more in it.
func (b *batch) mayWait() bool {
	for _, w := range b.writes {
		if !w.relaxed {
			return false
		}
	}
	return time.Since(b.began) < relaxedDelay && len(b.writes) < maxBatchOps/2 && b.bytes < min(maxBatchBytes, b.db.config.SegmentBytes/4)
}

// putOff leaves a batch for the next group, or for the timer.
func (db *DB) putOff(b *batch) {
	db.deferred = b
	wait := relaxedDelay - time.Since(b.began)
	if db.timer == nil {
		db.timer = time.AfterFunc(wait, func() {
			if db.calls.enter() { // else Close commits the batch
				defer db.calls.leave()
				db.queue.Flush()
			}
		})
	} else {
		db.timer.Reset(wait)
	}
}

// commit makes a planned batch durable and shows it to everybody.
func (db *DB) commit(b *batch) {
	if err := db.saveClock(); err != nil {
		b.fail(db.poison(fmt.Errorf("commit: %w", err)))
		return
	}
	if err := db.commitLapses(b); err != nil {
		b.fail(err)
		return
	}
	b.state.Time = db.timeState(b.now)
	if !b.logged {
		db.commitToFile(b)
		return
	}
	if len(b.order) == 0 {
		return
	}
	if err := db.appendToLog(b); err != nil {
		b.fail(db.poison(fmt.Errorf("commit: %w", err)))
		return
	}
	db.planned = b.state
	db.publish(b)
}

// timeState returns what a commit says of the time. A visitor leaves what only a service knows as it is.
func (db *DB) timeState(now time.Time) clock.State {
	s := db.clock.State(now)
	if db.config.Visitor {
		last := db.stored.Load().Time
		s.ServedUntil, s.Downtimes = last.ServedUntil, last.Downtimes
	}
	return s
}

// appendToLog makes a batch durable.
func (db *DB) appendToLog(b *batch) error {
	if err := db.log.CheckIdentity(); err != nil {
		return err
	}
	counts := db.takeCounts(false)
	record := wal.Batch{State: format.EncodeBatchState(db.stored.Load().Version, b.state, b.census, counts), Entries: make([]wal.Entry, len(b.order))}
	for i, st := range b.order {
		record.Entries[i] = wal.Entry{Key: st.key, Version: st.version, Value: st.value, Mark: st.newKey}
	}
	if record.Size() >= db.log.Room() { // counts are best effort: these are lost in a crash
		record.State = format.EncodeBatchState(db.stored.Load().Version, b.state, b.census, format.Counts{})
	}
	db.levels.Load().active.counts.add(counts, db.config.Counter)
	return db.log.Append(record)
}

// publish shows a batch of the log to everybody, now that it is durable.
func (db *DB) publish(b *batch) {
	db.observe(b.keys(), nil, func() {
		active := db.levels.Load().active
		for _, st := range b.order {
			if st.newKey {
				active.counts.forget(st.key)
			}
			active.Put(st.key, memtable.Entry{Version: st.version, Value: st.value, NewKey: st.newKey})
		}
		active.census.AddAll(b.census)
		active.last.Store(&b.state)
	})
}

// commitToFile commits a batch in one transaction of the file. When there is no space for all of it, each
// operation is tried alone: removals and small writes may still fit.
func (db *DB) commitToFile(b *batch) {
	err := db.commitTree(b)
	nothing := errors.Is(err, boltfile.ErrNoSpace) || errors.Is(err, errRefused) || isLocal(err)
	if nothing {
		db.planned.Version = b.state.Version // a relaxed caller may have been told one that is not to be given again
	}
	if nothing && len(b.writes) > 1 {
		for _, w := range b.writes {
			if w.relaxed && w.err != nil {
				continue // its caller knows that it was not made
			}
			alone := db.newBatch(false)
			alone.writes = []*write{w}
			err := db.readError(w.plan(alone))
			if !w.relaxed {
				w.err = err
			}
			db.commitToFile(alone)
		}
		return
	}
	switch {
	case err == nil:
	case errors.Is(err, boltfile.ErrNoSpace):
		b.fail(fmt.Errorf("%w: %w", storage.ErrFull, err))
	case errors.Is(err, errRefused):
		b.fail(fmt.Errorf("%w: %w", storage.ErrInvalidInput, err))
	default:
		b.fail(err)
	}
}

// commitTree makes one transaction of a batch.
func (db *DB) commitTree(b *batch) error {
	if err := db.usable(); err != nil {
		return err
	}
	if len(b.order)+len(b.user.list) == 0 && !b.skips {
		return nil
	}
	if len(b.order)+len(b.user.list) == 0 && db.keepsFormat.Load() {
		err := db.updateClock(func(s *format.State) { s.Follow(b.state) })
		if err == nil {
			db.planned = b.state
		}
		return db.readError(err)
	}
	var counts format.Counts
	if db.log == nil { // else they may be about items that the file does not have yet
		counts = db.takeCounts(false)
	}
	commit := db.txs.start(b.user.list)
	var l *levels // which only a commit can change, but for the segments
	var err error
	db.observe(b.keys(), b.user.buckets(), func() {
		err = db.update(false, b.now, func(tx *format.Tx) error {
			l = db.levels.Load()
			changes := b.changes(l)
			if err := b.reserve(tx, changes); err != nil {
				return err
			}
			for _, c := range changes {
				if err := tx.Tree.Apply(&c); err != nil {
					return err
				}
			}
			if err := b.user.apply(tx.Raw); err != nil {
				return err
			}
			tx.State.Follow(b.state)
			if err := b.census.Apply(tx.Raw, db.clock); err != nil {
				return err
			}
			return db.applyCounts(tx, counts)
		}, func() { db.stepAside(b, l) })
	})
	switch {
	case err == nil:
		db.planned = b.state
		db.txs.publish(commit)
	case errors.Is(err, boltfile.ErrNoSpace), errors.Is(err, errRefused), isLocal(err):
	default:
		err = db.poison(fmt.Errorf("commit: %w", err))
	}
	return err
}

// stepAside takes what the file has newer now out of the way of readers.
func (db *DB) stepAside(b *batch, l *levels) {
	db.census.AddAll(b.census)
	for _, st := range b.order {
		if _, ok := l.inMemory(st.key); ok {
			l.active.Put(st.key, memtable.Entry{Version: st.version, InFile: true})
		}
	}
}

// grows reports whether the batch has anything that could as well not be there.
func (b *batch) grows() bool {
	for _, st := range b.order {
		if st.newKey && st.value != nil {
			return true
		}
	}
	return b.user.grows()
}

// reserve allocates space for what the batch adds to the file. New keys leave the whole reserve, so that running attempts can finish.
func (b *batch) reserve(tx *format.Tx, changes []format.Change) error {
	size := b.user.size()
	for _, c := range changes {
		if c.Value != nil || c.Hides {
			size += format.TreeBytes(c.Key, c.Value)
		}
	}
	if err := b.db.file.Reserve(tx.Raw, size); err == nil || b.grows() {
		return err
	}
	for _, c := range changes {
		if old := tx.Tree.Items.Get(c.Key); old != nil {
			size -= format.TreeBytes(c.Key, old)
		}
	}
	if size <= 0 {
		return nil
	}
	return b.db.file.Allocate(tx.Raw, size, boltfile.LeaveHalf)
}
