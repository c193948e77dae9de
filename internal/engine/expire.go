package engine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/idembolt/idem/internal/engine/boltfile"
	"github.com/idembolt/idem/internal/engine/clock"
	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/item"
	"github.com/idembolt/idem/internal/engine/pagewalk"
	"github.com/idembolt/idem/internal/engine/run"
	"github.com/idembolt/idem/internal/engine/storage"
)

// Expire removes up to limit expired items and returns how many. It writes nothing when there are none.
//
// What is in the tree or the log goes one by one, the oldest first. What is in runs goes when they are merged, and what is on its way
// there when it arrives: the background does both for a service, and this call merges for others. The next call counts them. Items that
// cannot be read are passed over while others are due, and then become lost ranges.
//
// It also checks that the file at the path is still the one that is open, and poisons the store if it is not.
func (db *DB) Expire(ctx context.Context, limit int) (removed int, err error) {
	if err := db.enter(ctx); err != nil {
		return 0, err
	}
	defer db.calls.leave()
	if err := db.saveClock(); err != nil {
		return 0, err
	}
	if db.postpones(ctx) {
		return 0, db.checkIdentity()
	}
	if db.keepsFormat.Load() && !db.config.ReadOnly {
		if err := db.Flush(ctx); unlessNoSpace(err) != nil { // a postponed flush hides items from expiry
			return 0, err
		}
	}
	removed, err = db.expireDue(ctx, limit)
	if db.isShort() || noSpace(err) {
		n, err := db.expireShort(ctx, limit-removed, err)
		return removed + n, err
	}
	return removed, cmp.Or(err, db.repairNoticed(ctx), db.expireLost())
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
	n, err := db.reclaim(ctx, limit-removed)
	return removed + n, err
}

// reclaim returns how many items merging has removed since the last time, at most limit. It merges a table for each 64 items of
// the limit, if there is anything to gain: who removes a few beside other work is not to wait long. A visitor has no background, so
// with a smaller limit it merges one table if a service would.
func (db *DB) reclaim(ctx context.Context, limit int) (removed int, err error) {
	if db.config.ReadOnly || limit <= 0 || !db.merging.TryRLock() {
		return 0, nil
	}
	defer db.merging.RUnlock()
	steps, eager := limit/64, true
	if steps == 0 && db.config.Visitor {
		steps, eager = 1, false
	}
	const leastSteps = 4 // enough to keep up with the flushes of a shared log
	for step := 0; step < steps && (step < leastSteps || ctx.Err() == nil); step++ {
		job := db.pickCompaction(eager)
		if job == nil || err != nil || db.dropped.Load() >= int64(limit) {
			break
		}
		if len(job) > 1 && limit < 32 { // a replay does not pay for merging tiers; writers do, with a higher limit
			break
		}
		_, err = db.compact(job)
	}
	return db.takeDropped(limit), unlessNoSpace(db.readError(err)) // a merge can wait
}

// takeDropped returns how many removed items Expire has not reported yet, at most limit.
func (db *DB) takeDropped(limit int) int {
	for {
		dropped := db.dropped.Load()
		n := min(dropped, int64(limit))
		if db.dropped.CompareAndSwap(dropped, dropped-n) {
			return int(n)
		}
	}
}

// halfMerged returns the inputs of a merge that was begun and not finished, or nil. Short-lived holders that each started it
// again would never reach its end.
func halfMerged(runs run.Set) run.Set {
	for first, r := range runs {
		end := first + 1
		for r.After != "" && end < len(runs) && runs[end].After == r.After {
			end++
		}
		if end-first > 1 {
			return runs[first:end]
		}
	}
	return nil
}

// overdue reports whether pickCompaction would merge a run for the sake of this value. One that only the grace period keeps is not
// overdue: its table must still become due later.
func (db *DB) overdue(value []byte, now time.Time) bool {
	at := item.Expires(value)
	return at <= clock.Micros(now) && at <= clock.Micros(db.clock.Removable(now)[0].To)
}

// inRuns reports whether a run has an item under the key, or cannot be read there. MayHold does not suffice: a short-lived holder
// has loaded few filters, and would keep a tombstone for every key.
func inRuns(root pagewalk.Bucket, runs run.Set, key []byte) bool {
	value, err := runs.Find(root, key)
	return value != nil || err != nil
}

// Version returns the highest version that the file itself has.
func (db *DB) Version() uint64 { return db.stored.Load().Version }

// full gives a commit that has found no space its meaning for callers.
func full(err error) error {
	if noSpace(err) && !errors.Is(err, storage.ErrFull) {
		return fmt.Errorf("%w: %w", storage.ErrFull, err)
	}
	return err
}

// expire removes up to limit items from the tree and the log. It looks before it writes, so that an idle round costs nothing,
// and looks again while it writes. found is how many were due, with removals that have served their time.
func (db *DB) expire(ctx context.Context, limit int) (removed, found int, err error) {
	var fromTree, fromLog [][]byte
	err = full(db.repairing(0, func() (err error) {
		fromTree, fromLog, err = db.dueItems(limit)
		return err
	}))
	found = len(fromTree) + len(fromLog)
	if err != nil || found == 0 {
		return 0, 0, err
	}
	if db.config.ReadOnly {
		return 0, found, storage.ErrReadOnly
	}
	removed, err = db.removeFromTree(fromTree)
	if err != nil {
		return removed, found, err
	}
	for len(fromLog) > 0 {
		var r *removal
		r, fromLog = db.removalOf(fromLog)
		if err := db.queue.Do(ctx, r.write); err != nil {
			return removed, found, err
		}
		if r.err != nil {
			return removed, found, r.err
		}
		removed += r.removed
	}
	return removed, found, nil
}

// dueItems returns the keys of up to limit expired items, the oldest first, apart by where they are.
func (db *DB) dueItems(limit int) (fromTree, fromLog [][]byte, err error) {
	if err := db.checkIdentity(); err != nil {
		return nil, nil, err
	}
	l, now := db.levels.Load(), db.clock.Now()
	var bad error
	for _, interval := range db.clock.Removable(now) {
		entries := db.dueInLog(l, interval)
		logged := len(entries)
		err := db.file.Read(func(root pagewalk.Bucket) error {
			entries = entries[:logged]
			items := format.ReadTree(root, db.levels.Load().runs)
			for after := (*format.Due)(nil); ; {
				page, err := format.DueWithin(root, interval, after, scanPage)
				if err != nil {
					return err
				}
				for _, d := range page {
					if len(entries) == logged+limit {
						return nil // to look at more would take memory: they may be large
					}
					value, err := items.Get(d.Key)
					switch {
					case err != nil:
						bad = err
					case l.inLog(d.Key) || value == nil || item.Expires(value) != d.At && item.IsWhole(d.Key, value):
						// the flush takes it, or the entry is out of date
					case !item.IsWhole(d.Key, value):
						bad = fmt.Errorf("%w: what is stored under %q", storage.ErrCorrupt, d.Key)
					case item.IsRemoval(value) || db.expired(value, now):
						entries = append(entries, d)
					}
				}
				if len(page) < scanPage {
					return nil
				}
				after = &page[len(page)-1]
			}
		})
		if err != nil {
			return nil, nil, db.readError(err)
		}
		slices.SortStableFunc(entries, func(a, b format.Due) int { return cmp.Compare(a.At, b.At) })
		for _, d := range entries {
			if len(fromTree)+len(fromLog) == limit {
				return fromTree, fromLog, nil
			}
			if l.inLog(d.Key) {
				fromLog = append(fromLog, d.Key)
			} else {
				fromTree = append(fromTree, d.Key)
			}
		}
	}
	if len(fromTree)+len(fromLog) > 0 {
		bad = nil
	}
	return fromTree, fromLog, bad
}

// dueInLog returns what has run out within the interval of what the log has, without what is being flushed: that removes it, too, and
// it would count twice.
func (db *DB) dueInLog(l *levels, interval clock.Span) []format.Due {
	if db.isShort() {
		return nil // tombstones would take space; freeSpace flushes instead
	}
	from, to, now := clock.Micros(interval.From), clock.Micros(interval.To), db.clock.Now()
	var entries []format.Due
	items, _ := l.active.Page(nil, nil, math.MaxInt)
	for _, it := range items {
		if it.Value == nil || it.InFile || l.lost.Covers(it.Key) {
			continue
		}
		if at := item.Expires(it.Value); at > from && at <= to && db.expired(it.Value, now) {
			entries = append(entries, format.Due{At: at, Key: []byte(it.Key)})
		}
	}
	return entries
}

// removeFromTree removes those of the items that have expired and that nothing in the log replaces, in a transaction beside the
// log's commits, and returns how many. Nobody waits for its sync: an expired item that a crash brings back is as absent as one that
// is gone.
func (db *DB) removeFromTree(keys [][]byte) (removed int, err error) {
	if len(keys) == 0 {
		return 0, nil
	}
	var gone format.Census
	db.observe(keys, nil, func() {
		err = db.update(true, db.clock.Now(), func(tx *format.Tx) error {
			removed, gone = 0, make(format.Census)
			l, touched := db.levels.Load(), false
			for _, key := range keys {
				value := tx.Tree.Items.Get(key)
				if l.inLog(key) || !item.IsWhole(key, value) || !item.IsRemoval(value) && !db.expired(value, tx.Now) {
					continue // it has changed since it was looked up
				}
				touched = true
				if !item.IsRemoval(value) {
					removed++
					gone.Leave(db.clock, value, tx.Now)
					if err := db.lapse(tx, key, value); err != nil {
						return err
					}
				}
				_, logged := l.inMemory(key) // the log has an older item
				if err := tx.Tree.Expire(key, value, logged || inRuns(tx.Root, l.runs, key)); err != nil {
					return err
				}
			}
			if !touched {
				return boltfile.ErrRollback
			}
			return gone.Apply(tx.Raw, db.clock)
		}, func() { db.census.AddAll(gone) })
	})
	if err != nil {
		return 0, full(db.readError(err))
	}
	return removed, nil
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
	for ; n < len(all) && int64(r.size) < db.config.SegmentBytes/4; n++ {
		r.size += len(all[n]) + writeOverhead
	}
	keys := all[:n]
	r.plan = func(b *batch) error {
		r.removed = 0 // the plan may run again
		active := db.levels.Load().active
		for _, key := range keys {
			if _, ok := active.Get(key); !ok {
				continue // it is being flushed by now
			}
			st, err := b.lookup(key)
			if err != nil {
				return err
			}
			if st.value != nil && db.expired(st.value, b.now) {
				b.remove(st)
				r.removed++
			}
		}
		return nil
	}
	return r, all[n:]
}
