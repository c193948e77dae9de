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
	"github.com/idembolt/idem/internal/private"
	"github.com/idembolt/idem/internal/private/rules"
)

const (
	// renewers is the number of concurrent renewals, which share the syncs of the store.
	renewers = 256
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

// keeper renews the records of listed items in the background.
type keeper struct {
	batch   *batch
	ctx     context.Context // outlasts a stop of the batch
	cancel  context.CancelFunc
	ids     chan string
	start   sync.Once
	workers sync.WaitGroup

	mu        sync.Mutex
	postponed []itemDigest // records to renew at the end of the call, if at all
	earliest  time.Time    // the first expiry among those of them that the summary counts
	failures  int
	failure   error // the first one
}

// newKeeper returns a keeper, whose finish must be called.
func newKeeper(ctx context.Context, b *batch) *keeper {
	k := &keeper{batch: b, ids: make(chan string, renewers)}
	k.ctx, k.cancel = context.WithCancel(context.WithoutCancel(ctx))
	return k
}

// count adds the final outcome of an item to the summary, and keeps the record that the outcome stems from.
func (b *batch) count(it item, o itemOutcome) {
	if !o.ran && o.status != itemElsewhere && b.keeper.due(o.expires) {
		b.keeper.keep(cmp.Or(o.earlierID, it.id), o.expires)
		o.renewing = true
	}
	b.report.count(b.key(it), o)
}

// due reports whether the call may renew a record that expires at the given time, which is zero if unknown.
func (k *keeper) due(expires time.Time) bool {
	b := k.batch
	if !b.flags.mayKeep() {
		return false
	}
	_, due := rules.Renewal(expires, idem.StoreNow(b.store), b.flags.Retention)
	return due
}

// keep renews a record. If the call is sure to, it does not wait for its end, which a kill may prevent.
func (k *keeper) keep(id string, expires time.Time) {
	if k.batch.flags.keepsListed() && k.submit(k.batch.starting, id) {
		return
	}
	k.postpone(id, expires)
	k.mu.Lock()
	defer k.mu.Unlock()
	k.earliest = earlierOf(k.earliest, expires)
}

// postpone leaves a record to finish.
func (k *keeper) postpone(id string, expires time.Time) {
	if !k.due(expires) {
		return
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.postponed = append(k.postponed, digestOf(item{id: id}))
}

// submit passes a record to the workers, unless ctx ends first.
func (k *keeper) submit(ctx context.Context, id string) bool {
	k.start.Do(func() {
		for range renewers {
			k.workers.Go(func() {
				for id := range k.ids {
					k.fail(k.renew(id))
				}
			})
		}
	})
	select {
	case k.ids <- id:
		return true
	case <-ctx.Done():
		return false
	}
}

// renew renews a record if it still keeps its item from running.
func (k *keeper) renew(id string) error {
	b := k.batch
	rec, err := b.store.Get(k.ctx, idem.Key{Scope: b.flags.Scope, ID: id})
	if errors.Is(err, idem.ErrNotFound) || errors.Is(err, idem.ErrCorrupt) { // a corrupt record fails its item
		return nil
	} else if err != nil {
		return err
	}
	rec, err = private.Amend(k.ctx, b.store, rec, func(next *idem.Record) (due bool) {
		next.ExpiresAt, due = rules.Renewal(next.ExpiresAt, idem.StoreNow(b.store), b.flags.Retention)
		return due && b.holdsBack(next)
	})
	if rec.Version != 0 && b.holdsBack(&rec) {
		b.report.expires(rec.ExpiresAt)
	}
	return err
}

func (k *keeper) fail(err error) {
	if err == nil {
		return
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.failures++
	k.failure = cmp.Or(k.failure, err)
}

// finish renews the postponed records if the call keeps its items, and waits for all renewals. It gives up soon after urged ends.
func (k *keeper) finish(urged context.Context) {
	b, sum := k.batch, &k.batch.report.sum
	var watcher sync.WaitGroup
	defer watcher.Wait()
	defer k.cancel()
	watcher.Go(func() {
		select {
		case <-urged.Done():
			app.Sleep(k.ctx, restTime)
			k.cancel()
		case <-k.ctx.Done():
		}
	})
	// Daily portions of a long list would otherwise return to its start before they reach its end.
	midway := b.portion.full() && sum.Completed > 0 && !sum.reachedAll && (sum.Remaining == nil || *sum.Remaining > 0)
	var err error
	if sum.kept = b.flags.keepsListed() || midway; sum.kept {
		err = k.submitPostponed()
	}
	close(k.ids)
	k.workers.Wait()
	if !sum.kept || err != nil {
		b.report.expires(k.earliest)
	}
	if err != nil {
		b.report.warn(fmt.Sprintf("not all listed items were renewed, so they may expire and run again: %v", err))
	} else if k.failure != nil {
		b.report.warn(fmt.Sprintf("%s could not be renewed, and may expire and run again: %v", app.Plural(k.failures, "listed item"), k.failure))
	}
}

// submitPostponed finds the postponed records in the scope, because their ids would take too much memory.
func (k *keeper) submitPostponed() error {
	wanted := distinct(k.postponed)
	if len(wanted) == 0 {
		return nil
	}
	for rec, err := range scanScope(k.ctx, k.batch.store, k.batch.flags.Scope) {
		if errors.Is(err, idem.ErrCorrupt) {
			continue
		} else if err != nil {
			return err
		}
		_, found := slices.BinarySearchFunc(wanted, digestOf(item{id: rec.Key.ID}), compareDigests)
		if found && !k.submit(k.ctx, rec.Key.ID) {
			return k.ctx.Err()
		}
	}
	return nil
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
