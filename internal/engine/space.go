package engine

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/idembolt/idem/internal/engine/batch"
	"github.com/idembolt/idem/internal/engine/boltfile"
	"github.com/idembolt/idem/internal/engine/merge"
)

// spaceRounds bounds the calls of freeSpace for one write.
const spaceRounds = 8

// spaceState is the state of recovery from a full disk.
type spaceState struct {
	gains atomic.Uint64 // calls of freeSpace that released something

	turn  chan struct{} // holds a value during freeSpace
	pause backoff       // for writers; guarded by turn
	timed bool          // the time was committed; guarded by turn
}

// backoff limits attempts that keep failing to a tenth of the time.
type backoff struct{ until time.Time }

func (b *backoff) isOver() bool { return !time.Now().Before(b.until) }

func (b *backoff) failed(began time.Time) {
	b.until = time.Now().Add(max(merge.Retry, 9*time.Since(began)))
}

// withSpace calls write, and again while it finds no space and some can be released. Recovery therefore needs no janitor.
//
// No call waits for space: it deletes expired records and rewrites wasteful runs itself.
func (db *DB) withSpace(ctx context.Context, write func() error) error {
	for round := 0; ; round++ {
		gains, dropped := db.space.gains.Load(), db.merger.Dropped()
		err := write()
		if !boltfile.NoSpace(err) || round == spaceRounds {
			return err
		}
		// The caller needs the outcome of its write. Expire reports the errors of freeSpace.
		_, _ = db.freeSpace(ctx, func() bool { return db.space.gains.Load() == gains && db.space.pause.isOver() })
		if db.space.gains.Load() == gains && db.merger.Dropped() == dropped { // the compactor may have left nothing for freeSpace
			return err
		}
	}
}

// expireShort continues a call of Expire on a full disk. cause is the error that it has met so far, if any.
func (db *DB) expireShort(ctx context.Context, limit int, cause error) (removed int, err error) {
	for gained := true; gained && err == nil && removed < limit; {
		gained, err = db.freeSpace(ctx, func() bool { return true })
		if removed += db.merger.TakeDropped(limit - removed); gained {
			cause = boltfile.UnlessNoSpace(cause)
		}
	}
	return removed, errors.Join(cause, err)
}

// freeSpace releases what it can with the reserve alone, and reports whether there was anything. The items that it removes count in
// Merger.Dropped. Callers take turns, and wanted reports whether there is still a reason to try.
func (db *DB) freeSpace(ctx context.Context, wanted func() bool) (gained bool, err error) {
	select {
	case db.space.turn <- struct{}{}:
		defer func() { <-db.space.turn }()
	case <-ctx.Done():
		return false, ctx.Err()
	}
	if !wanted() {
		return false, nil
	}
	db.w.Clock.Full()
	began, used, dropped, stuck := time.Now(), db.w.File.Used(), db.merger.Dropped(), db.merger.IsStuck()
	err = db.w.Health.ReadError(db.merger.Free(ctx))
	gained = db.w.File.Used() < used
	err = errors.Join(err, boltfile.UnlessNoSpace(db.Flush(ctx)), boltfile.UnlessNoSpace(db.w.File.CheckRoom()))
	if gained = gained || db.w.File.Used() < used || db.merger.Dropped() > dropped || stuck && !db.merger.IsStuck(); gained {
		db.space.gains.Add(1)
	} else {
		db.space.pause.failed(began)
	}
	if !db.space.timed {
		recordTime := planFunc(func(b *batch.Batch) error { b.RecordTime(); return nil })
		db.space.timed = db.pipeline.enqueue(ctx, &write{direct: true, planner: recordTime}) == nil
	}
	return gained, err
}
