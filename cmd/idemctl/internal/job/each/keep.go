package each

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/job/items"
	"github.com/idembolt/idem/internal/private"
	"github.com/idembolt/idem/internal/private/rules"
)

const (
	// keepWindow is how many records are renewed together.
	keepWindow = 1 << 16
	// keepAhead is how many items of a pipe --keep-listed reads ahead of the running ones.
	keepAhead = 1 << 14
	// keepDelay is how long a renewal waits for the further items of a pipe.
	keepDelay = 100 * time.Millisecond
	// lastDays is how near its expiry a skipped item must be for a warning.
	lastDays = 3 * 24 * time.Hour
	// keepAdvice names the two ways to keep completed items from running again.
	keepAdvice = "pass --keep-listed to remember items for as long as they are listed, or --retention to choose how long"
)

// keepsListed reports whether the call renews the records of its items however it ends.
func (f *eachFlags) keepsListed() bool { return f.keepListed && f.mayKeep() }

// mayKeep reports whether the call may renew the records of its items. Without --keep-listed, that depends on how it ends.
func (f *eachFlags) mayKeep() bool {
	return !f.dryRun && (f.limit > 0 || f.keepListed && f.limit == noLimit)
}

// keeper renews the records of items as the list is read, so that none expires while it waits for its turn.
type keeper struct {
	batch   *batch
	ctx     context.Context // outlasts a stop of the batch
	cancel  context.CancelFunc
	watcher sync.WaitGroup
	began   time.Time // by the clock of the store

	mu        sync.Mutex
	due       dueFinder
	pending   []string    // ids to renew within keepDelay
	timer     *time.Timer // flushes them; nil before the first
	postpones bool
	postponed []string    // ids to renew at the end of the call, if at all
	overflow  items.IDSet // more of those, which a scan finds again

	firstExpiry time.Time // of the renewed records
	failure     error     // the first one
}

// newKeeper returns a keeper, whose finish must be called. It gives up soon after urged ends.
func newKeeper(urged context.Context, b *batch) *keeper {
	k := &keeper{batch: b, due: dueFinder{batch: b}, postpones: !b.flags.keepsListed()}
	k.ctx, k.cancel = context.WithCancel(context.WithoutCancel(urged))
	k.watcher.Go(func() {
		select {
		case <-urged.Done():
			app.Sleep(k.ctx, restTime)
			k.cancel()
		case <-k.ctx.Done():
		}
	})
	return k
}

// count adds the final outcome of an item to the summary.
func (b *batch) count(it item, o itemOutcome) {
	o.renewing = !o.ran && b.flags.mayKeep() && b.renewalIsDue(o.expires, b.keeper.began)
	b.report.count(b.key(it), o)
}

// begin keeps the items of a list in a regular file before any of them runs. The store is open.
func (k *keeper) begin() {
	b := k.batch
	if !b.flags.mayKeep() {
		return
	}
	k.began = idem.StoreNow(b.store)
	file := b.list.again()
	if file == nil {
		return
	}
	for it, err := range b.list.itemsOf(file) {
		if err != nil || b.starting.Err() != nil || !k.keep(it) { // the batch reports the error when it gets there
			break
		}
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.renewPending()
	k.due.reset()
}

// keep renews the record that keeps a listed item from running. It reports whether further items may need that.
func (k *keeper) keep(it item) (more bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if !k.batch.flags.mayKeep() || k.ctx.Err() != nil {
		return false
	}
	ids, err := k.due.find(k.ctx, it)
	k.failure = cmp.Or(k.failure, err)
	for _, id := range ids {
		switch {
		case !k.postpones:
			k.submit(id)
		case len(k.postponed) < indexAfter:
			k.postponed = append(k.postponed, id)
		default:
			k.overflow.Add(id)
		}
	}
	return !k.due.none()
}

// keepScope renews all records of the scope, for a call that cannot tell which of them are listed.
func (k *keeper) keepScope() {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.failure = k.batch.keepCommand(k.ctx); k.failure == nil {
		k.submitScope(func(string) bool { return true })
	}
}

// hurry keeps the store from delaying further items, because a stopped call has little time to read the rest of a pipe.
func (k *keeper) hurry() {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.renewPending()
	if k.postpones = true; k.due.reads >= indexAfter {
		k.failure = cmp.Or(k.failure, k.due.scan(k.ctx))
	}
}

// index gives the batch an index of completed items like it, unless it has one. It waits for a scan of the keeper, because
// two indexes would take too much memory.
func (k *keeper) index(it item) {
	k.mu.Lock()
	defer k.mu.Unlock()
	switch b := k.batch; {
	case b.done.Load() != nil:
	case b.flags.keepsListed() && b.list.file == nil: // further items need the same scan
		k.due.reset()
		k.failure = cmp.Or(k.failure, k.due.scan(k.ctx))
	default:
		b.done.Store(scanDone(b.starting, b.store, &b.flags.Flags, len(it.columns) > 0))
	}
}

func (k *keeper) flush() {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.renewPending()
}

// submit has a record renewed soon. The caller holds mu.
func (k *keeper) submit(id string) {
	switch k.pending = append(k.pending, id); len(k.pending) {
	case 1:
		k.timer = time.AfterFunc(keepDelay, k.flush)
	case keepWindow:
		k.renewPending()
	}
}

// submitScope submits the wanted records of the scope that are due. The caller holds mu.
func (k *keeper) submitScope(wanted func(id string) bool) {
	b, now := k.batch, idem.StoreNow(k.batch.store)
	err := b.scanHolders(k.ctx, func(rec *idem.Record) error {
		if b.renewalIsDue(rec.ExpiresAt, now) && wanted(rec.Key.ID) {
			k.submit(rec.Key.ID)
		}
		return nil
	})
	k.failure = cmp.Or(k.failure, err)
}

// renewPending writes the submitted records in the order of the store, and many with one sync. The caller holds mu.
func (k *keeper) renewPending() {
	if len(k.pending) == 0 {
		return
	}
	k.timer.Stop()
	slices.Sort(k.pending)
	ids := slices.Compact(k.pending)
	err := k.batch.store.Turns(k.ctx, func(s app.Store) (more bool, err error) {
		n := min(len(ids), app.WritesAtOnce)
		expiries, err := app.AtOnce(k.ctx, ids[:n], func(id string) (time.Time, error) { return k.renew(s, id) })
		for _, at := range expiries {
			k.firstExpiry = earlierOf(k.firstExpiry, at)
		}
		ids = ids[n:]
		return len(ids) > 0, err
	})
	if len(k.pending) >= indexAfter && time.Since(k.due.scanned) > indexLife/2 {
		// The next scan replaces the batch's index in time. Reading its items one by one would contend with the renewals.
		k.due.reset()
		k.batch.done.Store(nil)
	}
	k.pending, k.failure = k.pending[:0], cmp.Or(k.failure, err)
}

// renew renews a record if it still keeps its item from running, and then returns its expiry.
func (k *keeper) renew(s app.Store, id string) (expires time.Time, err error) {
	b := k.batch
	rec, err := s.Get(k.ctx, idem.Key{Scope: b.flags.Scope, ID: id})
	if errors.Is(err, idem.ErrNotFound) || errors.Is(err, idem.ErrCorrupt) { // a corrupt record fails its item
		return expires, nil
	} else if err != nil {
		return expires, err
	}
	rec, err = private.Amend(k.ctx, s, rec, func(next *idem.Record) (due bool) {
		next.ExpiresAt, due = rules.Renewal(next.ExpiresAt, s.Now(), b.flags.Retention)
		return due && holdsBack(s, next)
	})
	if rec.Version != 0 && holdsBack(s, &rec) {
		expires = rec.ExpiresAt
	}
	return expires, err
}

// finish completes the renewals, including the postponed ones if the call keeps its items. The keeper then ignores further items.
func (k *keeper) finish() {
	k.mu.Lock()
	defer k.mu.Unlock()
	defer k.watcher.Wait()
	defer k.cancel()
	defer k.due.reset()
	b, sum := k.batch, &k.batch.report.sum
	// Daily portions of a long list would otherwise return to its start before they reach its end.
	midway := sum.Completed > 0 && b.portion.full() && !sum.reachedAll && (sum.Remaining == nil || *sum.Remaining > 0)
	if sum.kept = b.flags.keepsListed() || midway; sum.kept {
		for _, id := range k.postponed {
			k.submit(id)
		}
		if !k.overflow.IsEmpty() {
			k.submitScope(k.overflow.Has)
		}
	}
	k.renewPending()
	sum.addExpiry(k.firstExpiry)
	if k.firstExpiry.IsZero() || k.failure != nil {
		sum.addExpiry(sum.firstDue)
	}
	if sum.kept && k.failure != nil {
		b.report.warn(fmt.Sprintf("not all listed items were renewed, so they may expire and run again: %v", k.failure))
	}
}

// warnExpiring warns that skipped items will soon run again, unless the user has chosen how long they are remembered.
func (b *batch) warnExpiring(pr app.Printer) {
	s := &b.report.sum
	if b.flags.keepListed || b.flags.RetentionSet || s.kept || s.firstSkipped.IsZero() {
		return
	}
	if left := s.firstSkipped.Sub(idem.StoreNow(b.store)); left < lastDays {
		now := time.Now()
		b.report.warn(fmt.Sprintf("skipped items begin to expire %s, and will then run again: %s", pr.Moment(now.Add(left), now), keepAdvice))
	}
}

// earlierOf returns the earlier of two times, ignoring a zero one.
func earlierOf(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}
