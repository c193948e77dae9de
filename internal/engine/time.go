package engine

import (
	"context"
	"time"

	"github.com/idembolt/idem/internal/engine/batch"
	"github.com/idembolt/idem/internal/engine/boltfile"
	"github.com/idembolt/idem/internal/engine/format"
)

// UseGrace records the opening if an answer has relied on an item with that expiry, which only the grace period keeps. A program that
// commits nothing else would otherwise get a new grace period at every start.
func (db *DB) UseGrace(ctx context.Context, expires time.Time) {
	if db.serves && !db.w.HasCommitted() && !expires.After(db.w.Clock.GraceUntil()) && !db.w.Clock.Now().Before(expires) {
		db.recordGrace(ctx)
	}
}

// Full is UseGrace for a write that was rejected with ErrFull. See clock.Clock.Full.
func (db *DB) Full(ctx context.Context) {
	if db.w.Clock.Full(); db.serves && (!db.w.HasCommitted() || db.w.ClockHasChanged()) {
		db.recordGrace(ctx)
	}
}

func (db *DB) recordGrace(ctx context.Context) {
	const tries = 3 // a disk without a reserve must not slow down every call
	if !db.w.Clock.Now().Before(db.w.Clock.GraceUntil()) || db.graceTries.Add(1) > tries {
		return
	}
	_ = db.writeDirect(ctx, 0, func(b *batch.Batch) error { b.RecordTime(); return nil }) // else the next opening tries
}

// becomeService records the end of the holder's probation, because an idle service may be killed before its next commit.
func (db *DB) becomeService() {
	w := db.w
	if w.Health.Enter(context.Background()) != nil {
		return
	}
	defer w.Health.Leave()
	err := w.UpdateClock(func(s *format.State) { s.Time = w.TimeState(w.Clock.Now()) })
	_ = w.Health.ReadError(boltfile.UnlessNoSpace(err)) // any later commit records it too
}

// MoveTime is writer.Writer.MoveTime. The DB must be writable.
func (db *DB) MoveTime(d time.Duration) error { return db.w.MoveTime(d) }
