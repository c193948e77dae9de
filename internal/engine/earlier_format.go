package engine

import (
	"context"
	"errors"

	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/housekeeping"
)

// A file of an earlier format keeps it until a caller changes something, so that programs of an earlier release can finish their work.
// Until then nothing is merged, expired, repaired or flushed unasked, counts go to the memo, and only the clock is committed.

// errFlushPostponed is the outcome of a flush that waits for the conversion.
var errFlushPostponed = errors.New("the journal is flushed when the file is converted")

// postpones reports whether the writes of ctx must wait for the conversion.
func (db *DB) postpones(ctx context.Context) bool {
	return db.keepsFormat.Load() && housekeeping.Marked(ctx)
}

// updateClock is update for a change of the state alone. Every format can store that, so it converts nothing.
func (db *DB) updateClock(change func(*format.State)) error {
	fn := func(tx *format.Tx) error { change(tx.State); return nil }
	if db.keepsFormat.Load() {
		return db.updateOnce(commitInFormat, db.clock.Now(), fn, nil)
	}
	return db.update(false, db.clock.Now(), fn, nil)
}

// commitTime commits the store's time in a batch of its own. No other call may be in progress.
func (db *DB) commitTime() error {
	b := db.newBatch(false)
	b.recordTime()
	db.commit(b)
	return b.err
}

// saveInFormat is the last write to a file that keeps its format. Counts that do not fit into the memo are dropped.
func (db *DB) saveInFormat(counts format.Counts) error {
	all := db.withMemo(counts) // a commit erases the memo
	if !db.config.Visitor || !db.clockIsSaved() {
		if err := db.commitTime(); err != nil {
			return unlessNoSpace(err)
		}
	}
	if !db.setMemo(all) {
		db.setMemo(format.Counts{Hours: all.Hours})
	}
	return nil
}

// resumeHousekeeping starts what has waited for the conversion, once that is due. The caller leads the queue.
func (db *DB) resumeHousekeeping() {
	if db.awaitsConversion && !db.keepsFormat.Load() {
		db.awaitsConversion = false
		_, err := db.finishFlush(true)
		_ = db.readError(err) // the journal stays valid, and Close reports the error
		db.compactor.wake()
	}
}
