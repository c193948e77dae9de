package schedule

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/worklist"
	"github.com/idembolt/idem/internal/schedule/ledger"
)

// stallTime is how long the counting waits for the next item of a list that can stall.
const stallTime = 200 * time.Millisecond

// Probe compares the items that a call did not get to with the store, and changes nothing.
type Probe[T any] struct {
	// Indexed returns the expiry of an item's record if the ledger's index shows that it is done.
	Indexed func(T) (expires time.Time, done bool)
	// Skips reports whether an item is done, given a record that keeps it from running.
	Skips func(context.Context, T, *idem.Record) (bool, error)
}

// remainingCounter counts the items that a call did not get to.
type remainingCounter[T Item] struct {
	Probe[T]
	list  *ListRecord
	tally *Tally
	last  func() *worklist.Stored // whose rejected items stay so until a call reaches them

	seen                   int
	recorded               []digest // the scope's keys, sorted; nil until a scan is cheaper than a read per item
	notStarted, unfinished []digest
}

// CountRemaining puts what remains of the list into the Tally, as far as that can be known in time.
// signalled ends when the user stops the batch.
func (s *Scheduler[T, D]) CountRemaining(signalled context.Context, probe Probe[T]) {
	q, sum := s.Queue, s.Tally
	defer func() { sum.ListItems = q.Size() }()
	if q.Size() == nil {
		s.List.Ledger.Hurry()
	}
	ctx, cancel := context.WithCancel(signalled)
	if cause := context.Cause(s.Starting); signalled.Err() != nil || !q.finite || cause != nil && !IsPlanned(cause) {
		cancel()
		ctx, cancel = context.WithTimeout(context.WithoutCancel(signalled), ledger.WindDownTime)
	}
	defer cancel()
	r := remainingCounter[T]{Probe: probe, list: s.List, tally: sum}
	r.last = sync.OnceValue(func() *worklist.Stored { return s.List.Read(ctx) })
	defer func() {
		if sum.NotStarted == nil {
			sum.notStartedSoFar = int64(len(distinct(r.notStarted)))
		}
	}()
	setAside, err := r.addSetAside(ctx, s.left, s.Postponed)
	if err != nil {
		return
	}
	for unread := false; ; unread = true {
		var stalled <-chan time.Time
		if !q.finite && len(q.items) == 0 {
			stalled = time.After(stallTime)
		}
		it, ok, ended := q.next(ctx, stalled)
		if ended && q.Size() != nil {
			sum.ReachedAll = !unread && setAside == 0
			break
		}
		if !ok {
			return
		}
		if _, duplicate := s.taken[digestOf(it.ID())]; !duplicate && r.add(ctx, it) != nil {
			return
		}
	}
	notStarted := int64(len(distinct(r.notStarted)))
	remaining := notStarted + int64(len(distinct(r.unfinished)))
	sum.NotStarted, sum.Remaining = &notStarted, &remaining
}

// addSetAside adds the items that the call has taken and not finished, and returns their number.
func (r *remainingCounter[T]) addSetAside(ctx context.Context, left []T, postponed Postponed[T]) (int, error) {
	for _, it := range left {
		if err := r.add(ctx, it); err != nil {
			return 0, err
		}
	}
	for n := len(left); ; n++ {
		it, ok, err := postponed.Next()
		if !ok {
			return n, err
		}
		if err := r.add(ctx, it); err != nil {
			return 0, err
		}
	}
}

func (r *remainingCounter[T]) add(ctx context.Context, it T) error {
	found := &r.tally.outcomes
	if expires, done := r.Indexed(it); done {
		found.AddDone(it.ID(), expires)
		return nil
	}
	store, l, d := r.list.Store, r.list.Ledger, digestOf(it.ID())
	if r.seen++; r.seen == ledger.IndexAfter && store != nil {
		r.scan(ctx)
	}
	rec, err := idem.Record{}, idem.ErrNotFound
	if _, recorded := slices.BinarySearchFunc(r.recorded, d, compareDigests); store != nil && (recorded || r.recorded == nil) {
		rec, err = store.Get(ctx, idem.Key{Scope: l.Scope, ID: it.ID()})
	}
	skips := false
	switch {
	case errors.Is(err, idem.ErrNotFound), errors.Is(err, idem.ErrInvalidKey):
		r.notStarted = append(r.notStarted, d)
		if store != nil && r.last().HeldBackItems.Has(it.ID()) {
			found.HeldBackItems.Add(it.ID())
		}
		return nil
	case errors.Is(err, idem.ErrCorrupt):
		err = nil
	case err == nil && l.HoldsBack(store, &rec):
		held := rec // so that only an item with a record allocates one
		skips, err = r.Skips(ctx, it, &held)
	}
	if skips {
		found.AddDone(it.ID(), rec.ExpiresAt)
		return err
	}
	r.unfinished = append(r.unfinished, d)
	if found.Open.Add(it.ID()); r.last().ChangedItems.Has(it.ID()) {
		found.ChangedItems.Add(it.ID())
	}
	return err
}

// scan sets recorded, unless it fails: reading the affected items then reports the error.
func (r *remainingCounter[T]) scan(ctx context.Context) {
	keys := []digest{}
	for rec, err := range ledger.ScanScope(ctx, r.list.Store, r.list.Ledger.Scope) {
		if err != nil {
			return
		}
		keys = append(keys, digestOf(rec.Key.ID))
	}
	r.recorded = distinct(keys)
}
