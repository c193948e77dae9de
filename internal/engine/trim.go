package engine

import (
	"context"
	"errors"
	"time"

	"github.com/idembolt/idem/internal/core/rules"
	"github.com/idembolt/idem/internal/engine/boltfile"
)

const (
	// trimTime limits Trim during housekeeping that a caller or another process waits for.
	trimTime = 50 * time.Millisecond
	// janitorTrimTime limits Trim in a service's janitor. Each turn rewrites the freelist.
	janitorTrimTime = time.Second
)

// Trim shrinks a file that is mostly free, because every short-lived holder reads and rewrites the
// list of its free pages. It returns how many bytes it has moved, and whether to call it again.
//
// It stops after turn. Only a failure of the store is an error: what a reader, a full disk or
// corruption prevents is left to a later call.
func (db *DB) Trim(ctx context.Context, turn time.Duration) (moved int64, more bool, err error) {
	if db.readOnly {
		return 0, false, nil
	}
	if err := db.enterWrite(ctx); err != nil {
		return 0, false, err
	}
	defer db.w.Health.Leave()
	if err := db.w.CheckIdentity(); err != nil {
		return 0, false, err
	}
	return db.trim(ctx, turn)
}

// trimAsHousekeeping takes one turn, and notifies a janitor if work is left.
func (db *DB) trimAsHousekeeping(ctx context.Context) error {
	turn, unfinished := trimTime, rules.UnfinishedHousekeeping(ctx)
	if unfinished != nil && db.serves {
		turn = janitorTrimTime
	}
	_, more, err := db.trim(ctx, turn)
	if more && unfinished != nil {
		unfinished.Store(true)
	}
	return err
}

func (db *DB) trim(ctx context.Context, turn time.Duration) (moved int64, more bool, err error) {
	if db.readOnly || ctx.Err() != nil || !db.moving.TryLock() {
		return 0, false, nil
	}
	defer db.moving.Unlock()
	w, began := db.w, time.Now()
	moved, more, err = w.File.Trim(ctx, boltfile.Trimming{Prepare: db.commitMemo, Enough: func() bool {
		return time.Since(began) >= turn || db.shrinking.Load() || w.Health.IsClosed()
	}})
	if errors.Is(err, boltfile.ErrUnknown) || boltfile.IsFault(err) {
		return moved, false, w.Health.ReadError(err)
	}
	return moved, more, nil
}

// commitMemo stores the counts of the memo, which moving pages would lose.
func (db *DB) commitMemo() error {
	if m := db.w.Memo(); m.Head.Empty() && !m.HasAppendices() {
		return nil
	}
	return db.w.Touch()
}
