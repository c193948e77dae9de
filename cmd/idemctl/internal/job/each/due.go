package each

import (
	"context"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/job/items"
	"github.com/idembolt/idem/internal/private/rules"
)

// dueLife is how long a scan for due records is used. A pipe may stay open until other records are due.
const dueLife = time.Hour

// dueFinder finds the records that a listed item must renew. It reads them one by one until a scan of the scope is cheaper.
type dueFinder struct {
	batch *batch
	reads int
	rows  bool // the items have cells to compare

	scanned   time.Time // zero before the first scan
	found     bool      // the scan met a due record
	done      *doneIndex
	ids       items.IDSet      // of the due records that done cannot find by their id alone
	spellings *items.Spellings // of all due records; nil unless rows are checked for respelled keys
}

func (b *batch) renewalIsDue(expires, now time.Time) bool {
	_, due := rules.Renewal(expires, now, b.flags.Retention)
	return due
}

// none reports whether it is known that no record is due.
func (d *dueFinder) none() bool { return !d.scanned.IsZero() && !d.found }

// find returns the due ones among the records that keep an item from running: its own, or else those with a similar key.
func (d *dueFinder) find(ctx context.Context, it item) (ids []string, err error) {
	b := d.batch
	d.rows = len(it.columns) > 0
	if d.reads++; d.scanned.IsZero() && d.reads < indexAfter {
		rec, err := b.holder(ctx, it.id)
		if rec != nil && b.renewalIsDue(rec.ExpiresAt, idem.StoreNow(b.store)) {
			return []string{it.id}, nil
		}
		if err != nil || rec != nil || !b.checksSpellings() {
			return nil, err
		}
	}
	switch err := d.scan(ctx); {
	case err != nil || !d.found:
		return nil, err
	case d.has(it.id):
		return []string{it.id}, nil
	case d.spellings == nil:
		return nil, nil
	}
	if ids, err = d.spellings.Like(it.values); len(ids) == 0 {
		return nil, err
	}
	if rec, err := b.holder(ctx, it.id); err != nil || rec != nil {
		return nil, err
	}
	return ids, nil
}

func (d *dueFinder) has(id string) bool {
	if expires, ok := d.done.expiry(id, idem.Fingerprint{}); ok {
		return d.batch.renewalIsDue(expires, d.done.now.Add(time.Second)) // the index rounds both times down
	}
	return d.ids.Has(id)
}

// scan indexes the due records, unless it has recently done so. For a long list, it also spares the batch its scan of the
// completed items.
func (d *dueFinder) scan(ctx context.Context) error {
	if time.Since(d.scanned) < dueLife {
		return nil
	}
	d.reset()
	b := d.batch
	d.scanned = time.Now()
	if b.checksSpellings() {
		d.spellings = b.list.table.NewSpellings()
	}
	done, now := newDoneIndex(b.store, &b.flags.Flags, d.rows), idem.StoreNow(b.store)
	err := b.scanHolders(ctx, func(rec *idem.Record) error {
		byID := done.add(*rec)
		if !b.renewalIsDue(rec.ExpiresAt, now) {
			return nil
		}
		if d.found = true; !byID {
			d.ids.Add(rec.Key.ID)
		}
		if d.spellings == nil {
			return nil
		}
		return d.spellings.Add(rec.Key.ID)
	})
	if d.done = done.sorted(); d.reads >= indexAfter && len(b.flags.Inputs) == 0 {
		b.done.Store(d.done)
	}
	return err
}

// reset frees what the last scan has found.
func (d *dueFinder) reset() {
	if d.spellings != nil {
		d.spellings.Close()
	}
	*d = dueFinder{batch: d.batch, reads: d.reads, rows: d.rows}
}
