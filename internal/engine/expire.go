package engine

import (
	"cmp"
	"context"
	"math"

	"github.com/idembolt/idem/internal/core/rules"
	"github.com/idembolt/idem/internal/engine/batch"
	"github.com/idembolt/idem/internal/engine/boltfile"
	"github.com/idembolt/idem/internal/engine/merge"
	"github.com/idembolt/idem/internal/engine/storage"
)

// Expire removes up to limit expired items and returns how many. It writes nothing when there are none.
//
// What is in the tree or the log goes one by one, the oldest first, and leaves a tombstone if a run
// still has its key. What is in runs goes when they are merged, and what is on its way
// there when it arrives: the background does both for a service, and this call merges for others. The next call counts them. Items that
// cannot be read are passed over while others are due, and then become lost ranges. A call that is marked as housekeeping
// leaves a few expired items in a run for up to a day: see merge.Patient. Once nothing is due, it also takes a turn of Trim.
//
// It also checks that the file at the path is still the one that is open, and poisons the store if it is not.
func (db *DB) Expire(ctx context.Context, limit int) (removed int, err error) {
	if err := db.reader.Health.Enter(ctx); err != nil {
		return 0, err
	}
	defer db.reader.Health.Leave()
	return db.holder.expire(ctx, limit)
}

// TakeUncounted returns how many removed items later calls of Expire would count, and resets that number. A merge can remove far
// more than the limit, and Close discards the count. Call it after an Expire that removed something.
func (db *DB) TakeUncounted() int { return db.merger.TakeDropped(math.MaxInt) }

func (t *thisProcess) expire(ctx context.Context, limit int) (removed int, err error) {
	db := t.db
	if err := db.w.SaveClock(); err != nil {
		return 0, err
	}
	removed, err = db.expireDue(ctx, limit)
	if db.merger.IsShort() || boltfile.NoSpace(err) {
		n, err := db.expireShort(ctx, limit-removed, err)
		return removed + n, err
	}
	err = cmp.Or(err, db.w.RepairNoticed(ctx), db.w.ExpireLost())
	if err == nil && removed < limit && rules.IsHousekeeping(ctx) {
		err = db.trimAsHousekeeping(ctx)
	}
	return removed, err
}

// expireDue is Expire while there is space.
func (db *DB) expireDue(ctx context.Context, limit int) (removed int, err error) {
	for removed < limit {
		chunk := limit - removed
		n, found, err := db.expire(ctx, chunk)
		removed += n
		if err != nil {
			return removed, err
		}
		if found < chunk || ctx.Err() != nil {
			break
		}
	}
	n, err := db.merger.Reclaim(ctx, limit-removed, db.effortFor(ctx, limit-removed))
	return removed + n, err
}

// effortFor keeps merging in proportion to the items that a caller asks for, so that removing a few alongside other work is quick.
func (db *DB) effortFor(ctx context.Context, items int) merge.Effort {
	const itemsPerStep = 64
	if items < itemsPerStep && db.w.Config.Visitor {
		return merge.Effort{Steps: 1} // stands in for the background, which a visitor lacks
	}
	urgency := merge.Eager
	if rules.IsHousekeeping(ctx) && !db.needsSpace() {
		urgency = merge.Patient
	}
	return merge.Effort{Steps: items / itemsPerStep, Urgency: urgency}
}

// needsSpace reports whether the disk is full, or the store within an eighth of MaxBytes. An expired item in a run does not count
// towards that limit, but the overhead of its page does.
func (db *DB) needsSpace() bool {
	limit := db.pipeline.limits.MaxBytes
	return db.merger.IsShort() || limit > 0 && db.w.Used(db.w.Totals()) >= limit-limit/8
}

// expire removes up to limit items from the tree and the log. It looks before it writes, so that an idle round costs nothing,
// and looks again while it writes. found is how many were due, with removals that have served their time.
func (db *DB) expire(ctx context.Context, limit int) (removed, found int, err error) {
	var fromTree, fromLog [][]byte
	err = boltfile.AsFull(db.w.Repairing(0, func() (err error) {
		fromTree, fromLog, err = db.merger.Due(limit)
		return err
	}))
	found = len(fromTree) + len(fromLog)
	if err != nil || found == 0 {
		return 0, 0, err
	}
	if db.readOnly {
		return 0, found, storage.ErrReadOnly
	}
	removed, err = db.merger.RemoveFromTree(fromTree)
	if err != nil {
		return removed, found, err
	}
	for len(fromLog) > 0 {
		var r *removal
		r, fromLog = db.removalOf(fromLog)
		if err := db.pipeline.queue.Do(ctx, r.write); err != nil {
			return removed, found, err
		}
		if r.err != nil {
			return removed, found, r.err
		}
		removed += r.removed
	}
	return removed, found, nil
}

// removal is an operation that removes expired items through the log.
type removal struct {
	*write
	removed int
}

// removalOf returns the operation for as many keys as a segment has room for, and the other keys.
func (db *DB) removalOf(all [][]byte) (r *removal, left [][]byte) {
	r = &removal{write: &write{}}
	n := 0
	for ; n < len(all) && int64(r.size) < db.w.Config.Log.SegmentBytes/4; n++ {
		r.size += len(all[n]) + writeOverhead
	}
	keys := all[:n]
	r.planner = planFunc(func(b *batch.Batch) error {
		r.removed = 0 // the plan may run again
		active := db.w.Current().Active
		for _, key := range keys {
			if _, ok := active.Get(key); !ok {
				continue // it is being flushed by now
			}
			st, err := b.Lookup(key)
			if err != nil {
				return err
			}
			if st.Value != nil && db.w.Expired(st.Value, b.Now) {
				b.Remove(st)
				r.removed++
			}
		}
		return nil
	})
	return r, all[n:]
}
