package engine

import (
	"context"
	"errors"
	"fmt"

	"github.com/idembolt/idem/internal/engine/backup"
	"github.com/idembolt/idem/internal/engine/batch"
	"github.com/idembolt/idem/internal/engine/boltfile"
	"github.com/idembolt/idem/internal/engine/storage"
)

// Flush writes the journal's items to the file. It returns ErrFull if they do not fit.
func (db *DB) Flush(ctx context.Context) error {
	if err := db.enterWrite(ctx); err != nil {
		return err
	}
	defer db.w.Health.Leave()
	var last *flush
	if err := db.pipeline.withFrozenLog(ctx, func(f *flush) error { last = f; return nil }); err != nil || last == nil {
		return err
	}
	select {
	case <-last.done:
		return db.pipeline.enqueue(ctx, &write{direct: true, planner: planFunc(func(*batch.Batch) error { return boltfile.AsFull(last.err) })})
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Shrink gives the space back that the store does not use, while it is in use: it merges the runs if that frees anything, and compacts
// the file, see boltfile.File.Compact. progress is told at least once how many bytes are done, of about how many.
// Afterwards neither file nor journal contains a value that was replaced or removed before the call, or had expired in a run.
//
// The store has the same content at every moment, also after a crash. An end of ctx, or Close, leaves what is done by then. It returns
// storage.ErrBusy while another call is at work, and errors of boltfile.File.Compact.
func (db *DB) Shrink(ctx context.Context, progress func(done, all int64)) error {
	if err := db.enterWrite(ctx); err != nil {
		return err
	}
	defer db.w.Health.Leave()
	if !db.shrinking.CompareAndSwap(false, true) {
		return fmt.Errorf("%w: it is being compacted already", storage.ErrBusy)
	}
	defer db.shrinking.Store(false)
	db.moving.Lock()
	defer db.moving.Unlock()
	open, stop := context.WithCancel(ctx)
	defer stop()
	err := db.shrink(open, func(done, all int64) {
		progress(done, all)
		if db.w.Health.IsClosed() { // and waits for this call
			stop()
		}
	})
	if errors.Is(err, context.Canceled) && ctx.Err() == nil {
		return storage.ErrClosed
	}
	return boltfile.AsFull(storage.Advise(db.w.Health.ReadError(err), storage.RunSalvage)) // it has tried a repair
}

func (db *DB) shrink(ctx context.Context, progress func(done, all int64)) error {
	_ = db.commitMemo() // counts are best effort
	if err := db.w.Repair(ctx); err != nil {
		return err
	}
	merged, err := db.merger.MergeAll(ctx, db.Flush, progress)
	if errors.Is(err, boltfile.ErrSizeLimit) {
		return fmt.Errorf("deleted results were not erased: %w", err)
	}
	if boltfile.NoSpace(err) {
		return fmt.Errorf("deleted results were not erased, free some disk space and compact again: %w", err)
	}
	if err != nil {
		return err
	}
	all := merged + db.w.File.Used()/2 // it depends on where they lie how many have to move
	progress(merged, all)              // it may be that none has to
	if err := db.w.File.Compact(ctx, func(moved int64) { progress(min(merged+moved, all), all) }); err != nil {
		return err
	}
	if err := db.w.File.Erase(ctx); err != nil {
		return err
	}
	return db.eraseJournal(ctx)
}

// eraseJournal zeroes the flushed batches of the journal, between commits.
func (db *DB) eraseJournal(ctx context.Context) error {
	for at, next := int64(0), int64(0); ; at = next {
		err := db.writeDirect(ctx, 0, func(*batch.Batch) (err error) {
			if next = 0; db.pipeline.log != nil {
				next, err = db.pipeline.log.Erase(at, db.w.Stored().Flushed)
			}
			return err
		})
		if err != nil || next == 0 {
			return err
		}
	}
}

// Snapshot is backup.Source.Snapshot.
func (db *DB) Snapshot(ctx context.Context, spare ...string) (*backup.SnapshotFile, error) {
	return db.holder.backupSource().Snapshot(ctx, spare...)
}

func (t *thisProcess) backupSource() backup.Source {
	db, p := t.db, t.db.pipeline
	if db.readOnly {
		return backup.Still(db.w, p.planned)
	}
	return backup.Paused(db.w, func(ctx context.Context, capture func(backup.Moment) error) error {
		return db.writeDirect(ctx, 0, func(*batch.Batch) error {
			at := backup.Moment{Newest: p.planned}
			if p.flushing != nil {
				at.Frozen = p.flushing.Generation
			}
			return capture(at)
		})
	})
}
