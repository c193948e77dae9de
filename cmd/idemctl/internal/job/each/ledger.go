package each

import (
	"context"
	"errors"
	"iter"
	"sync"
	"sync/atomic"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/job"
	"github.com/idembolt/idem/cmd/idemctl/internal/job/items"
	"github.com/idembolt/idem/internal/core/retry"
)

// ledgerStore is a store that can also make many writes with one sync, as app.Handle does.
type ledgerStore interface {
	idem.Store
	app.TurnTaker
}

// renewal is whether a call renews the records of its items.
type renewal int

const (
	renewNever renewal = iota
	renewMaybe         // depending on how the call ends
	renewAlways
)

// ledgerSettings is what a ledger needs to know about its call.
type ledgerSettings struct {
	job.Flags
	renewal      renewal
	newSpellings func() *items.Spellings // nil unless a record can hold back a row with a similar key
}

// ledger owns what the store knows about a scope: one index of its records, and one queue of writes to their expiries. It is safe
// for concurrent use.
type ledger struct {
	ledgerSettings
	store ledgerStore

	ctx     context.Context // outlasts a stop of the batch
	cancel  context.CancelFunc
	watcher sync.WaitGroup

	index     atomic.Pointer[scopeIndex] // replaced under mu
	readsLeft atomic.Int64               // single reads until a scan is cheaper

	mu     sync.Mutex
	rows   bool // the items have cells to compare
	writes expiryWrites
}

// newLedger returns a ledger, whose finish must be called. It gives up soon after urged ends. It does not use the store before it is
// given an item or asked about the scope.
func newLedger(urged context.Context, store ledgerStore, s ledgerSettings) *ledger {
	l := &ledger{ledgerSettings: s, store: store}
	l.readsLeft.Store(indexAfter)
	l.writes.renews = s.renewal == renewAlways
	l.writes.postpones = !l.writes.renews
	l.ctx, l.cancel = context.WithCancel(context.WithoutCancel(urged))
	l.watcher.Go(func() {
		select {
		case <-urged.Done():
			retry.Sleep(l.ctx, windDownTime)
			l.cancel()
		case <-l.ctx.Done():
		}
	})
	return l
}

// scanScope returns the records of a scope's items, without their values.
func scanScope(ctx context.Context, store idem.Store, scope string) iter.Seq2[idem.Record, error] {
	return store.Scan(ctx, idem.Query{Prefix: scope + "/", OmitValues: true})
}

// holdsBack reports whether a record keeps its item from running.
func holdsBack(store idem.Store, rec *idem.Record) bool {
	return job.AnswersCommands(rec) && !job.ActionOn(store, rec).Retries()
}

// holder returns the record of an id if it keeps its item from running. Like scanHolders, it leaves a corrupt record to fail its item.
func (l *ledger) holder(ctx context.Context, id string) (*idem.Record, error) {
	rec, err := l.store.Get(ctx, idem.Key{Scope: l.Scope, ID: id})
	switch {
	case err == nil && holdsBack(l.store, &rec):
		return &rec, nil
	case errors.Is(err, idem.ErrNotFound), errors.Is(err, idem.ErrCorrupt):
		return nil, nil
	}
	return nil, err
}

// holderWhileOpen is holder for the reader of a pipe, which may outlast the ledger and the store.
func (l *ledger) holderWhileOpen(id string) (*idem.Record, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.ctx.Err(); err != nil {
		return nil, err
	}
	return l.holder(l.ctx, id)
}

// scanHolders visits the records of the scope that keep their items from running. visit must not retain its argument.
func (l *ledger) scanHolders(ctx context.Context, visit func(*idem.Record) error) (err error) {
	var rec idem.Record
	for rec, err = range scanScope(ctx, l.store, l.Scope) {
		if err == nil && holdsBack(l.store, &rec) {
			err = visit(&rec)
		}
		if err != nil && !errors.Is(err, idem.ErrCorrupt) {
			return err
		}
	}
	return nil
}

// expiresSoon reports whether the scope has records, all of which expire within half the retention.
// left is the time until the last does.
func (l *ledger) expiresSoon() (left time.Duration, expiresSoon bool) {
	now, errLasts := idem.StoreNow(l.store), errors.New("a record lasts longer")
	err := l.scanHolders(l.ctx, func(rec *idem.Record) error {
		left = max(left, rec.OrdinaryExpiry().Sub(now))
		if left >= l.Retention/2 {
			return errLasts
		}
		return nil
	})
	return left, err == nil && left > 0
}

// trusted returns the index, or nil if there is no recent one. A record that the scan did not find due, or that was written after
// it, stays safe for at least a sixteenth of the retention.
func (l *ledger) trusted() *scopeIndex {
	if x := l.index.Load(); x != nil && time.Since(x.ended) <= min(indexLife, l.Retention/32) {
		return x
	}
	return nil
}

// scan returns a trusted index, and scans the scope if there is none. After an error, the index is incomplete. The caller holds mu.
func (l *ledger) scan(ctx context.Context) (*scopeIndex, error) {
	if x := l.trusted(); x != nil {
		return x, nil
	}
	l.index.Swap(nil).close() // two would take too much memory
	x := newScopeIndex(&l.ledgerSettings, idem.StoreNow(l.store), l.rows)
	err := l.scanHolders(ctx, x.add)
	x.finish()
	l.index.Store(x)
	l.readsLeft.Store(max(indexAfter, x.records/scannedPerRead))
	return x, err
}

// skipped notes that an item was skipped by reading its record, which an index would have spared.
func (l *ledger) skipped(it item) {
	if len(l.Inputs) > 0 || l.trusted() != nil || l.readsLeft.Add(-1) > 0 {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.rows = len(it.columns) > 0
	_, err := l.scan(l.ctx)
	l.writes.fail(err) // otherwise, reading the affected items reports it
}

// completed returns the expiry of an item's record if the index shows that the item is done.
func (l *ledger) completed(it item, secret func() []byte) (time.Time, bool) {
	x := l.trusted()
	if x == nil || len(l.Inputs) > 0 {
		return time.Time{}, false
	}
	if len(it.columns) > 0 {
		fp, err := idem.NewFingerprint(secret(), rowInput(it))
		if expires, ok := x.expiry(it.id, fp); ok || err != nil {
			return expires, err == nil
		}
	}
	return x.expiry(it.id, idem.Fingerprint{})
}

// findDue returns the records that are due for renewal among those that keep an item from running: its own, or else those with a
// similar key. The caller holds mu.
func (l *ledger) findDue(it item) (ids []string, err error) {
	l.rows = len(it.columns) > 0
	if l.trusted() == nil && l.readsLeft.Add(-1) > 0 {
		rec, err := l.holder(l.ctx, it.id)
		if rec != nil && l.isDue(rec.OrdinaryExpiry(), idem.StoreNow(l.store)) {
			return []string{it.id}, nil
		}
		if err != nil || rec != nil || l.newSpellings == nil {
			return nil, err
		}
	}
	x, err := l.scan(l.ctx)
	switch {
	case err != nil || !x.anyDue:
		return nil, err
	case x.hasDue(it.id):
		return []string{it.id}, nil
	case x.dueSpellings == nil:
		return nil, nil
	}
	ids, err = x.dueSpellings.Like(it.values)
	if len(ids) == 0 {
		return nil, err
	}
	if rec, err := l.holder(l.ctx, it.id); err != nil || rec != nil {
		return nil, err
	}
	return ids, nil
}
