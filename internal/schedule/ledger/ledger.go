// Package ledger spares a batch a read and a write for each item that is already done.
package ledger

import (
	"context"
	"errors"
	"iter"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/core/retry"
	"github.com/idembolt/idem/internal/stores/bulk"
)

// WindDownTime bounds the reading of a list that may never end, and all work on a list after the user
// or an error has stopped its batch.
const WindDownTime = time.Second

// Renewal is whether a call renews the records of its items.
type Renewal int

// The values of Renewal.
const (
	RenewNever Renewal = iota
	RenewMaybe         // depending on how the call ends
	RenewAlways
)

// Settings are what a ledger needs to know about its call.
type Settings struct {
	Scope     string
	Retention time.Duration
	Sliding   bool // a new record gets the slack of a renewal
	Renewal   Renewal
	// Kind is that of the items' records. An imported record also stands for an item.
	Kind string
	// Unindexed means that only an item's record can show that it is done.
	Unindexed bool
	// ReadsLabelled means that only its record can show that an item with a label is done.
	ReadsLabelled bool
	// ComparesImported means that an item's input is also compared with an imported record.
	ComparesImported bool
	// Amend is idem.Internal.Amend or AmendRecordOnly.
	Amend func(context.Context, idem.Store, idem.Record, func(*idem.Record) bool) (idem.Record, error)
	// Extend, unless nil, moves the expiry of a record to a longer retention, and reports whether it did.
	Extend func(*idem.Record) bool
	// Forgotten, unless nil, returns a count that grows when this process deletes a record.
	Forgotten func() uint64
	// NewSpellings is nil unless a record can hold back an item with a similar key.
	NewSpellings func() Spellings
}

// Spellings finds the ids that look like the key of a row in another spelling.
type Spellings interface {
	Add(id string) error
	Like(values []string) (ids []string, err error)
	Close()
}

// Item is a listed item.
type Item struct {
	ID       string
	Compared bool     // its fingerprint must match that of its record
	Values   []string // for Spellings
}

// Ledger owns what the store knows about a scope: one index of its records, and one queue of writes to their expiries. It is safe
// for concurrent use.
type Ledger struct {
	Settings
	store idem.Store
	turns bulk.Turns

	ctx     context.Context // outlasts a stop of the batch
	cancel  context.CancelFunc
	watcher sync.WaitGroup

	index     atomic.Pointer[scopeIndex] // replaced under mu
	readsLeft atomic.Int64               // single reads until a scan is cheaper

	mu     sync.Mutex
	rows   bool // the items are compared with their records
	writes expiryWrites
	// A read that finds nothing counts here instead of in readsLeft; see missed.
	missesLeft int64 // until a scan is tried
	scanLimit  int64 // the records after which that scan gives up
}

// New returns a ledger, whose Finish must be called. It gives up soon after urged ends. It does not use the store before it is
// given an item or asked about the scope.
func New(urged context.Context, store idem.Store, turns bulk.Turns, s Settings) *Ledger {
	l := &Ledger{Settings: s, store: store, turns: turns, missesLeft: IndexAfter, scanLimit: firstScanLimit}
	l.readsLeft.Store(IndexAfter)
	l.writes.renews = s.Renewal == RenewAlways
	l.writes.postpones = !l.writes.renews
	l.ctx, l.cancel = context.WithCancel(context.WithoutCancel(urged))
	l.watcher.Go(func() {
		select {
		case <-urged.Done():
			retry.Sleep(l.ctx, WindDownTime)
			l.cancel()
		case <-l.ctx.Done():
		}
	})
	return l
}

// ScanScope returns the records of a scope's items, without their values.
func ScanScope(ctx context.Context, store idem.Store, scope string) iter.Seq2[idem.Record, error] {
	return store.Scan(ctx, idem.Query{Prefix: scope + "/", OmitValues: true})
}

// HoldsBack reports whether a record that the store has just returned keeps its item from running.
func (s *Settings) HoldsBack(store idem.Store, rec *idem.Record) bool {
	return (rec.Kind == s.Kind || rec.Imported()) && !rec.Predict(time.Time{}, idem.Running(store, *rec), idem.RecoveryFailClosed).Retries()
}

// Holder returns the record of an id if it keeps its item from running. Like ScanHolders, it leaves a corrupt record to fail its item.
func (l *Ledger) Holder(ctx context.Context, id string) (*idem.Record, error) {
	rec, err := l.store.Get(ctx, idem.Key{Scope: l.Scope, ID: id})
	switch {
	case err == nil && l.HoldsBack(l.store, &rec):
		return &rec, nil
	case errors.Is(err, idem.ErrNotFound), errors.Is(err, idem.ErrCorrupt):
		return nil, nil
	}
	return nil, err
}

// HolderWhileOpen is Holder for the reader of a pipe, which may outlast the ledger and the store.
func (l *Ledger) HolderWhileOpen(id string) (*idem.Record, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.ctx.Err(); err != nil {
		return nil, err
	}
	return l.Holder(l.ctx, id)
}

// ScanHolders visits the records of the scope that keep their items from running. visit must not retain its argument.
func (l *Ledger) ScanHolders(ctx context.Context, visit func(*idem.Record) error) (err error) {
	var rec idem.Record
	for rec, err = range ScanScope(ctx, l.store, l.Scope) {
		if err == nil && l.HoldsBack(l.store, &rec) {
			err = visit(&rec)
		}
		if err != nil && !errors.Is(err, idem.ErrCorrupt) {
			return err
		}
	}
	return nil
}

// ExpiresSoon reports whether the scope has records, all of which expire within half the retention.
// left is the time until the last does.
func (l *Ledger) ExpiresSoon() (left time.Duration, soon bool) {
	now, errLasts := idem.StoreNow(l.store), errors.New("a record lasts longer")
	err := l.ScanHolders(l.ctx, func(rec *idem.Record) error {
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
func (l *Ledger) trusted() *scopeIndex {
	if x := l.index.Load(); x != nil && time.Since(x.ended) <= min(indexLife, l.Retention/32) && x.deletions == l.deletions() {
		return x
	}
	return nil
}

func (l *Ledger) deletions() uint64 {
	if l.Forgotten == nil {
		return 0
	}
	return l.Forgotten()
}

// scan returns a trusted index, and scans the scope if there is none. After an error, the index is incomplete. The caller holds mu.
func (l *Ledger) scan(ctx context.Context) (*scopeIndex, error) {
	if x := l.trusted(); x != nil {
		return x, nil
	}
	return l.scanUpTo(ctx, math.MaxInt64)
}

var errLargeScope = errors.New("the scope is too large to scan")

// scanUpTo replaces the index. It leaves none and returns errLargeScope if the scope has more
// records than limit. The caller holds mu.
func (l *Ledger) scanUpTo(ctx context.Context, limit int64) (*scopeIndex, error) {
	l.index.Swap(nil).close() // two would take too much memory
	x := newScopeIndex(&l.Settings, idem.StoreNow(l.store), l.rows)
	x.deletions = l.deletions()
	err := l.ScanHolders(ctx, func(rec *idem.Record) error {
		if x.records == limit {
			return errLargeScope
		}
		return x.add(rec)
	})
	if errors.Is(err, errLargeScope) {
		x.close()
		return nil, err
	}
	x.finish()
	l.index.Store(x)
	reads := max(IndexAfter, x.records/scannedPerRead)
	l.readsLeft.Store(reads)
	l.missesLeft, l.scanLimit = reads, max(l.scanLimit, 2*x.records)
	return x, err
}

// missed notes that a single read has found a new item. Many completed items suggest that the list
// covers the scope, whereas new ones may be few beside it. Their scan therefore has a limit, which
// grows with their number. The caller holds mu.
func (l *Ledger) missed() error {
	if l.writes.postpones { // the list may be read before or after the work, so each read delays the call
		return nil
	}
	l.readsLeft.Add(1)
	if l.missesLeft--; l.missesLeft > 0 {
		return nil
	}
	_, err := l.scanUpTo(l.ctx, l.scanLimit)
	if errors.Is(err, errLargeScope) {
		l.scanLimit *= 4
		l.missesLeft = l.scanLimit / scannedPerRead
		return nil
	}
	return err
}

// Skipped notes that an item was skipped by reading its record, which an index would have spared.
func (l *Ledger) Skipped(it Item) {
	if l.Unindexed || l.trusted() != nil || l.readsLeft.Add(-1) > 0 {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.rows = it.Compared
	_, err := l.scan(l.ctx)
	l.writes.fail(err) // otherwise, reading the affected items reports it
}

// Completed returns the expiry of an item's record if the index shows that the item is done.
func (l *Ledger) Completed(it Item, fingerprint func() (idem.Fingerprint, error)) (time.Time, bool) {
	x := l.trusted()
	if x == nil || l.Unindexed {
		return time.Time{}, false
	}
	if it.Compared {
		fp, err := fingerprint()
		if expires, ok := x.expiry(it.ID, fp); ok || err != nil {
			return expires, err == nil
		}
	}
	return x.expiry(it.ID, idem.Fingerprint{})
}

// findDue returns the records that are due for renewal among those that keep an item from running: its own, or else those with a
// similar key. The caller holds mu.
func (l *Ledger) findDue(it Item) (ids []string, err error) {
	l.rows = it.Compared
	if l.trusted() == nil && l.readsLeft.Add(-1) > 0 {
		rec, err := l.Holder(l.ctx, it.ID)
		if rec != nil && l.IsDue(rec.OrdinaryExpiry(), idem.StoreNow(l.store)) {
			return []string{it.ID}, nil
		}
		if err != nil || rec != nil {
			return nil, err
		}
		if l.NewSpellings == nil {
			return nil, l.missed()
		}
	}
	x, err := l.scan(l.ctx)
	switch {
	case err != nil || !x.anyDue:
		return nil, err
	case x.hasDue(it.ID):
		return []string{it.ID}, nil
	case x.dueSpellings == nil:
		return nil, nil
	}
	ids, err = x.dueSpellings.Like(it.Values)
	if len(ids) == 0 {
		return nil, err
	}
	if rec, err := l.Holder(l.ctx, it.ID); err != nil || rec != nil {
		return nil, err
	}
	return ids, nil
}
