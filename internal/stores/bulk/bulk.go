// Package bulk changes many records with few syncs.
package bulk

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/core/rules"
	"github.com/idembolt/idem/internal/engine"
)

const (
	// BatchBytes is about how much one commit of a Change holds.
	BatchBytes = engine.BulkBytes
	// sentBytes bounds the records that a service or a server gets concurrently.
	sentBytes = 4 << 20
	// ExpireBatch and expireTime bound one step of removing expired records, so that a turn can end soon.
	ExpireBatch = 512
	expireTime  = HoldTime / 5
)

// Change is a change to many records. On a file, they share commits, and a turn can end after any commit. A service or a server gets
// concurrent calls instead.
type Change[T, R any] struct {
	// Key returns the key of an item's record. A file reads the records of many items together.
	Key func(item *T) idem.Key
	// Apply changes one item. It may be stopped at any write, whose error it must return, and is then called again. Its reads may not
	// see its own writes, or those for other items. It may run concurrently.
	Apply func(s idem.Store, item *T) (R, error)
	// Size returns about how many bytes Apply holds in memory. It may run concurrently, and is not called for a file.
	Size func(s idem.Store, item *T) int
	// Done receives the result of each successful Apply, once and in order, when that is durable.
	Done func(item *T, result R)
	// Adds means that most writes add a key. A file may have no janitor, so each write then also removes up to two expired records.
	Adds bool
}

// Run changes the items. After an error, it completes the items that were to share a commit with that one, and returns the error.
func (c Change[T, R]) Run(ctx context.Context, turns Turns, items []T) error {
	if len(items) == 0 {
		return nil
	}
	r := &run[T, R]{Change: c, left: items}
	err := turns(ctx, func(s idem.Store, file *idem.BoltStore) (more bool, err error) {
		if err := context.Cause(ctx); err != nil {
			return false, err
		}
		if err := r.step(ctx, s, file); err != nil {
			return false, err
		}
		if r.failed != nil && r.apart == 0 {
			return false, r.failed
		}
		return len(r.left) > 0 || r.merges || r.owed > 0, nil
	})
	if len(r.left) == 0 && !r.merges && r.owed > 0 {
		return r.failed // only expiry was cut short, and a later write continues it
	}
	return err
}

// run is the state that lasts from one turn to the next.
type run[T, R any] struct {
	Change[T, R]
	left   []T
	chunks rules.ChunkProgress // of left[0]
	apart  int                 // how many of left could not be committed together
	most   int                 // how many of those may share a commit; each failure halves it
	merges bool                // runs must be merged after the last batch
	owed   int                 // how many expired records are to be removed for the last batch
	failed error               // the first error of an item
}

// applied is what Apply has returned.
type applied[R any] struct {
	result R
	err    error
}

// step makes one commit of a file, or one round of concurrent calls.
func (r *run[T, R]) step(ctx context.Context, s idem.Store, file *idem.BoltStore) (err error) {
	switch {
	case file == nil:
		r.merges, r.owed = false, 0 // a service has its own background
		return r.send(ctx, s)
	case r.merges:
		r.merges, err = idem.Internal.Engine(file).MergeRuns(ctx)
		return err
	case r.owed > 0:
		r.expire(ctx, file)
		return nil
	}
	return r.commit(ctx, file, idem.Internal.Engine(file))
}

// nextBatch returns an empty batch, and the items that may share it.
func (r *run[T, R]) nextBatch(db *engine.DB) (*engine.Batch, []T) {
	items := r.left
	switch {
	case r.apart > 0 && r.most <= 1:
		return db.NewSingleBatch(), items
	case r.apart > 0:
		items = items[:min(r.apart, r.most)]
	}
	return db.NewBatch(len(items)), items
}

// keys yields the text forms of the items' keys.
func (r *run[T, R]) keys(items []T) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for i := range items {
			if !yield([]byte(r.Key(&items[i]).String())) {
				return
			}
		}
	}
}

// commit fills a batch and commits it.
func (r *run[T, R]) commit(ctx context.Context, file *idem.BoltStore, db *engine.DB) error {
	batch, items := r.nextBatch(db)
	var outcomes []applied[R]
	chunks, began := r.chunks, time.Now()
	store := idem.Internal.Batched(file, batch, &chunks)
	for i, loaded := 0, 0; i < len(items); i++ {
		if i >= loaded {
			loaded = i + batch.Load(ctx, r.keys(items[i:]))
		}
		result, err := r.Apply(store, &items[i])
		if errors.Is(err, engine.ErrBatchFull) {
			break
		}
		outcomes = append(outcomes, applied[R]{result, err})
		if batch.IsFull() || time.Since(began) >= HoldTime || ctx.Err() != nil {
			break
		}
	}
	err := batch.Commit()
	if errors.Is(err, engine.ErrNotTogether) {
		r.apart, r.most = max(1, r.apart, len(outcomes)), len(outcomes)/2
		return nil
	}
	if err != nil {
		return err
	}
	r.chunks, r.merges = chunks, batch.NeedsMerge()
	if r.Adds {
		r.owed = 2 * batch.Len()
	}
	r.finish(outcomes)
	return nil
}

// expire removes a batch of expired records. An error does not affect the items, and a later write tries again.
func (r *run[T, R]) expire(ctx context.Context, s idem.Store) {
	ctx, cancel := context.WithTimeout(rules.Housekeeping(ctx), expireTime)
	defer cancel()
	removed, err := s.Expire(ctx, min(r.owed, ExpireBatch))
	r.owed -= removed
	if err != nil || removed == 0 {
		r.owed = 0
	}
}

// send applies the next items concurrently, so that they share the syncs of a service or a server.
func (r *run[T, R]) send(ctx context.Context, s idem.Store) error {
	group := make([]*T, min(len(r.left), WritesAtOnce))
	for i := range group {
		group[i] = &r.left[i]
	}
	sizes, err := AtOnce(ctx, group, func(item *T) (int, error) { return r.Size(s, item), nil })
	if err != nil {
		return err
	}
	n := 0
	for bytes := 0; n < len(group) && bytes < sentBytes; n++ {
		bytes += sizes[n]
	}
	// Every item needs an outcome, so Apply is left to notice the end of ctx.
	outcomes, err := AtOnce(context.WithoutCancel(ctx), group[:n], func(item *T) (applied[R], error) {
		result, err := r.Apply(s, item)
		return applied[R]{result, err}, nil
	})
	r.finish(outcomes)
	return err
}

// finish reports the outcomes of the first items.
func (r *run[T, R]) finish(outcomes []applied[R]) {
	for i, o := range outcomes {
		if o.err == nil {
			r.Done(&r.left[i], o.result)
		}
		r.failed = cmp.Or(r.failed, o.err)
	}
	r.left = r.left[len(outcomes):]
	r.apart = max(0, r.apart-len(outcomes))
}
