package ledger

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/expiry"
	"github.com/idembolt/idem/internal/result"
	"github.com/idembolt/idem/internal/schedule/idset"
	"github.com/idembolt/idem/internal/stores/bulk"
)

const (
	// keepWindow is how many records are written together.
	keepWindow = 1 << 15
	// keepDelay is how long a write waits for further items.
	keepDelay = 100 * time.Millisecond
	// safeToQueue is how long a record must have left for its extension to wait in the queue.
	safeToQueue = 10 * time.Minute
	// chunkedSize is what a record with chunks counts for: they are read and written one after the other.
	chunkedSize = 2 * result.ChunkSize
)

// expiryWrites is a ledger's queue of records whose expiries must move.
type expiryWrites struct {
	renews    bool
	extends   bool        // a longer retention is among the pending writes
	pending   []string    // ids to write within keepDelay
	timer     *time.Timer // flushes them; nil before the first
	postpones bool
	postponed []string  // ids to renew later, if at all
	overflow  idset.Set // more of those, which a scan finds again

	Result
}

// Result is what the writes of a ledger have achieved.
type Result struct {
	FirstExpiry time.Time // of the renewed records
	NotRenewed  error     // the first reason why a listed item may not have been renewed
	NotExtended error     // the same for a longer retention
}

func (w *Result) fail(err error) { w.NotRenewed = cmp.Or(w.NotRenewed, err) }

// IsDue reports whether the call may have to renew a record.
func (s *Settings) IsDue(expires, now time.Time) bool {
	if s.Renewal == RenewNever {
		return false
	}
	_, due := expiry.Renewal(expires, now, s.Retention)
	return due
}

// Keep renews the record that keeps a listed item from running. It reports whether other items may need that now.
func (l *Ledger) Keep(it Item) (more bool) {
	if l.Renewal == RenewNever {
		return false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.ctx.Err() != nil {
		return false
	}
	ids, err := l.findDue(it)
	w := &l.writes
	w.fail(err)
	for _, id := range ids {
		switch {
		case !w.postpones:
			l.submit(id)
		case len(w.postponed) < IndexAfter:
			w.postponed = append(w.postponed, id)
		default:
			w.overflow.Add(id)
		}
	}
	x := l.trusted()
	return x == nil || x.anyDue
}

// InKeyOrder makes the renewals that list asks for when it has returned, unless ctx ends. In the order of a long list, every window
// would rewrite pages all over the file.
func (l *Ledger) InKeyOrder(ctx context.Context, list func()) {
	l.mu.Lock()
	l.writes.postpones = true
	l.mu.Unlock()
	list()
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.writes.renews {
		l.writes.postpones = false
		l.submitPostponed(ctx)
	}
	l.writePending()
}

// ExtendSoon queues the write that a longer retention requires of rec, and reports whether it did. A record that could expire
// meanwhile is left to the caller.
func (l *Ledger) ExtendSoon(rec idem.Record) bool {
	expires := rec.ExpiresAt
	longer := l.Extend(&rec)
	if !longer || !rec.State.Finished() {
		return false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.writes.NotExtended != nil || expires.Sub(idem.StoreNow(l.store)) < safeToQueue {
		return false
	}
	l.writes.extends = true
	l.submit(rec.Key.ID)
	return true
}

// KeepScope renews all records of the scope under RenewAlways, for a call that cannot determine which of them are listed.
func (l *Ledger) KeepScope() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.Renewal != RenewAlways || l.ctx.Err() != nil {
		return
	}
	if err := l.keepRecord(); err != nil {
		l.writes.fail(err)
		return
	}
	l.submitScope(func(string) bool { return true })
}

// Hurry keeps the store from delaying further items, because a stopped call has little time to read the rest of a pipe.
func (l *Ledger) Hurry() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.writePending()
	l.writes.postpones = true
	if l.Renewal != RenewNever && l.index.Load() != nil {
		_, err := l.scan(l.ctx)
		l.writes.fail(err)
	}
}

// flush makes the pending writes now.
func (l *Ledger) flush() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.writePending()
}

// submit has a record written soon. The caller holds mu.
func (l *Ledger) submit(id string) {
	w := &l.writes
	w.pending = append(w.pending, id)
	switch len(w.pending) {
	case 1:
		w.timer = time.AfterFunc(keepDelay, l.flush)
	case keepWindow:
		l.writePending()
	}
}

// submitPostponed submits the postponed records until ctx ends. The caller holds mu.
func (l *Ledger) submitPostponed(ctx context.Context) {
	w := &l.writes
	for _, id := range w.postponed {
		l.submit(id)
	}
	if !w.overflow.IsEmpty() {
		l.index.Swap(nil).close() // its memory is needed for the writes
		l.submitScope(func(id string) bool { return w.overflow.Has(id) && ctx.Err() == nil })
	}
	w.postponed, w.overflow = nil, idset.Set{}
}

// submitScope submits the wanted records of the scope that are due. The caller holds mu.
func (l *Ledger) submitScope(wanted func(id string) bool) {
	now := idem.StoreNow(l.store)
	err := l.ScanHolders(l.ctx, func(rec *idem.Record) error {
		if l.IsDue(rec.OrdinaryExpiry(), now) && wanted(rec.Key.ID) {
			l.submit(rec.Key.ID)
		}
		return nil
	})
	l.writes.fail(err)
}

// writePending writes the submitted records in the order of the store, and many with one sync. The caller holds mu.
func (l *Ledger) writePending() {
	w := &l.writes
	if len(w.pending) == 0 {
		return
	}
	w.timer.Stop()
	slices.Sort(w.pending)
	err := l.writeAll(slices.Compact(w.pending))
	l.readsLeft.Add(-int64(len(w.pending))) // single reads would contend with further writes
	if w.extends {
		w.NotExtended = cmp.Or(w.NotExtended, err)
	}
	w.pending, w.extends = w.pending[:0], false
	w.fail(err)
}

// dueRecord is a record whose expiry must move.
type dueRecord struct {
	id   string
	read *idem.Record // if its size was needed, so that a server is not asked twice
}

// writeAll moves the expiries of the records.
func (l *Ledger) writeAll(ids []string) error {
	due := make([]dueRecord, len(ids))
	for i, id := range ids {
		due[i].id = id
	}
	return bulk.Change[dueRecord, time.Time]{
		Key:   l.keyOf,
		Apply: l.write,
		Size:  l.sizeOf,
		Done: func(_ *dueRecord, expires time.Time) {
			l.writes.FirstExpiry = EarlierOf(l.writes.FirstExpiry, expires)
		},
	}.Run(l.ctx, l.turns, due)
}

func (l *Ledger) keyOf(d *dueRecord) idem.Key { return idem.Key{Scope: l.Scope, ID: d.id} }

func (l *Ledger) readDue(s idem.Store, d *dueRecord) (idem.Record, error) {
	if d.read != nil {
		return *d.read, nil
	}
	return s.Get(l.ctx, l.keyOf(d))
}

// sizeOf implements bulk.Change.Size.
func (l *Ledger) sizeOf(s idem.Store, d *dueRecord) int {
	rec, err := l.readDue(s, d)
	if err != nil {
		return 0 // write reads it again, and reports the error
	}
	d.read = &rec
	if _, chunked := result.RefersToOutput(rec); chunked {
		return chunkedSize
	}
	return len(rec.Value)
}

// write moves the expiry of a record if that still keeps its item from running. After a renewal, it returns the expiry.
func (l *Ledger) write(s idem.Store, d *dueRecord) (expires time.Time, err error) {
	rec, err := l.readDue(s, d)
	d.read = nil
	switch {
	case errors.Is(err, idem.ErrNotFound), errors.Is(err, idem.ErrCorrupt): // a corrupt record fails its item
		return time.Time{}, nil
	case err != nil:
		return time.Time{}, err
	}
	rec, err = l.Amend(l.ctx, s, rec, func(next *idem.Record) (due bool) {
		if l.writes.renews { // that reaches further than a longer retention
			until, _ := expiry.Renewal(next.OrdinaryExpiry(), idem.StoreNow(s), l.Retention)
			due = next.Retain(until)
		} else if l.Extend != nil {
			due = l.Extend(next)
		}
		return due && l.HoldsBack(s, next)
	})
	if l.writes.renews && rec.Version != 0 && l.HoldsBack(s, &rec) {
		expires = rec.ExpiresAt
	}
	return expires, err
}

// Finish completes the writes, including the postponed ones if the call renews its items. The ledger then ignores further items.
func (l *Ledger) Finish(renews bool) Result {
	l.mu.Lock()
	defer l.mu.Unlock()
	defer l.watcher.Wait()
	defer l.cancel()
	l.index.Swap(nil).close()
	w := &l.writes
	w.renews = renews
	if renews {
		l.submitPostponed(l.ctx)
	}
	l.writePending()
	return w.Result
}

// EarlierOf returns the earlier of two times, ignoring a zero one.
func EarlierOf(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}
