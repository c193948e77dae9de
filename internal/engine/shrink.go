package engine

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/item"
	"github.com/idembolt/idem/internal/engine/pagewalk"
	"github.com/idembolt/idem/internal/engine/run"
	"github.com/idembolt/idem/internal/engine/storage"
)

// Shrink gives the space back that the store does not use, while it is in use: it merges the runs if that frees anything, and compacts
// the file, see boltfile.File.Compact. progress is told at least once how many bytes are done, of about how many.
// Afterwards neither file nor log contains a value that was replaced or removed before the call, or had expired in a run.
//
// The store has the same content at every moment, also after a crash. An end of ctx, or Close, leaves what is done by then. It returns
// storage.ErrBusy while another call is at work, and errors of boltfile.File.Compact.
func (db *DB) Shrink(ctx context.Context, progress func(done, all int64)) error {
	if err := db.enter(ctx); err != nil {
		return err
	}
	defer db.calls.leave()
	if db.config.ReadOnly {
		return storage.ErrReadOnly
	}
	if !db.shrinking.TryLock() {
		return fmt.Errorf("%w: it is being compacted already", storage.ErrBusy)
	}
	defer db.shrinking.Unlock()
	open, stop := context.WithCancel(ctx)
	defer stop()
	err := db.shrink(open, func(done, all int64) {
		progress(done, all)
		if db.calls.isClosed() { // and waits for this call
			stop()
		}
	})
	if errors.Is(err, context.Canceled) && ctx.Err() == nil {
		return storage.ErrClosed
	}
	return full(db.readError(err))
}

func (db *DB) shrink(ctx context.Context, progress func(done, all int64)) error {
	if !db.memoCounts().Empty() {
		_ = db.update(true, db.clock.Now(), func(*format.Tx) error { return nil }, nil) // counts are best effort
	}
	if err := db.repair(ctx); err != nil {
		return err
	}
	merged, err := db.mergeAll(ctx, progress)
	if noSpace(err) {
		return fmt.Errorf("deleted results were not erased, free some disk space and compact again: %w", err)
	}
	if err != nil {
		return err
	}
	all := merged + db.file.Used()/2 // it depends on where they lie how many have to move
	progress(merged, all)            // it may be that none has to
	if err := db.file.Compact(ctx, func(moved int64) { progress(min(merged+moved, all), all) }); err != nil {
		return err
	}
	if err := db.file.Erase(ctx); err != nil {
		return err
	}
	return db.eraseLog(ctx)
}

// eraseLog zeroes the flushed batches of the log, between commits.
func (db *DB) eraseLog(ctx context.Context) error {
	for at, next := int64(0), int64(0); ; at = next {
		err := db.write(ctx, &write{direct: true, plan: func(*batch) (err error) {
			if next = 0; db.log != nil {
				next, err = db.log.Erase(at, db.stored.Load().Flushed)
			}
			return err
		}})
		if err != nil || next == 0 {
			return err
		}
	}
}

// mergeAll flushes the log and merges all runs into one, if they contain anything obsolete. It returns how many bytes they had.
func (db *DB) mergeAll(ctx context.Context, progress func(done, all int64)) (size int64, err error) {
	defer db.compactor.wake()
	db.merging.Lock() // another merge could move an obsolete item into a run that this one does not cover
	defer db.merging.Unlock()
	if err = db.Flush(ctx); noSpace(err) {
		if err = db.mergeEach(ctx, func() { progress(0, db.file.Used()) }); err == nil {
			err = db.Flush(ctx)
		}
	}
	if err != nil {
		return 0, err
	}
	runs := db.levels.Load().runs
	if obsolete, err := db.hasObsolete(ctx, runs); err != nil || !obsolete {
		return 0, err
	}
	job := newCompaction(runs)
	size = job.left(runs)
	report := func() { progress(size-job.left(db.levels.Load().runs), 2*size) }
	short := db.mergePaced(ctx, job, report)
	if !noSpace(short) {
		return size, short
	}
	if err := db.mergeEach(ctx, report); err != nil {
		return size, err
	}
	if obsolete, err := db.hasObsolete(ctx, db.levels.Load().runs); err != nil || !obsolete {
		return size, err
	}
	return size, short
}

// mergeEach rewrites the runs one at a time, which is possible on a full disk. See freeRuns.
func (db *DB) mergeEach(ctx context.Context, report func()) error {
	for _, r := range slices.Backward(db.levels.Load().runs) {
		if err := db.mergePaced(ctx, compaction{r.ID}, report); err != nil {
			return err
		}
	}
	return nil
}

// mergePaced completes a compaction, and calls report after each step.
func (db *DB) mergePaced(ctx context.Context, job compaction, report func()) error {
	for job.left(db.levels.Load().runs) > 0 {
		began := time.Now()
		if _, err := db.compact(job); err != nil {
			return err
		}
		report()
		if db.config.Visitor {
			began = time.Now() // nobody else is there
		}
		select { // leave the disk to others for as long as it was taken from them
		case <-time.After(time.Since(began)):
		case <-ctx.Done():
		}
		if err := ctx.Err(); err != nil {
			return err
		}
	}
	return nil
}

// left returns how many bytes of a compaction's inputs are not merged yet.
func (c compaction) left(runs run.Set) (bytes int64) {
	for _, r := range runs {
		if slices.Contains(c, r.ID) {
			bytes += r.Bytes()
		}
	}
	return bytes
}

// hasObsolete reports whether the runs contain an item that was replaced, removed or has expired. It also reports true for corruption,
// which is for the merge to handle.
func (db *DB) hasObsolete(ctx context.Context, runs run.Set) (found bool, err error) {
	unseen, now := 0, db.clock.Now()
	for _, r := range runs {
		for _, t := range r.Tables {
			unseen += t.Items
		}
	}
	for from, more := []byte(nil), true; more && err == nil; {
		err = db.file.Read(func(root pagewalk.Bucket) error {
			sources := make([]run.Source, len(runs))
			for i, r := range runs {
				sources[i] = r.Cursor(root, from)
			}
			m, newer := run.NewMerge(sources...), format.ReadTree(root, db.levels.Load().runs)
			for range stepItems {
				key, value := m.Next()
				if more = key != nil && item.IsWhole(key, value) && !item.IsRemoval(value) && !db.removable(value, now); more {
					successor, err := newer.Get(key)
					more = successor == nil && err == nil
				}
				if !more {
					break
				}
				unseen--
				from = append(key[:len(key):len(key)], 0)
			}
			return ctx.Err()
		})
	}
	return unseen != 0, err
}
