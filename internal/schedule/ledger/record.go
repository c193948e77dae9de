package ledger

import (
	"context"
	"errors"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/expiry"
	"github.com/idembolt/idem/internal/convention/kind"
)

// recordMargin is how much longer than its items the record of a batch is kept at least, to outlive the items of a long call.
const recordMargin = 30 * 24 * time.Hour

// RecordBatch stores the record of the batch, with the fingerprint and the note of its command if it
// has one. If the scope has a record, replaces decides. A dry run only asks it. RecordBatch returns
// since when the scope has had that command.
func (l *Ledger) RecordBatch(ctx context.Context, fp idem.Fingerprint, note string, dryRun bool,
	replaces func(old *idem.Record) (bool, error),
) (since time.Time, _ error) {
	key := idem.Key{Scope: kind.EachCommand, ID: l.Scope}
	old, err := l.store.Get(ctx, key)
	for err == nil || errors.Is(err, idem.ErrNotFound) || errors.Is(err, idem.ErrConflict) {
		if old.Version != 0 {
			if ok, err := replaces(&old); err != nil || !ok {
				return time.Time{}, err
			}
		}
		same := old.Fingerprint.Equal(fp) && old.Note == note
		now := idem.StoreNow(l.store)
		needed := l.recordNeededUntil(now)
		if since = now; same && old.Version != 0 {
			since = old.StartedAt
		}
		if dryRun || same && old.ExpiresAt.After(needed) {
			return since, nil
		}
		rec := idem.Record{
			Key: key, State: idem.Completed, Kind: kind.EachCommand, Attempt: 1, Fingerprint: fp, Note: note, Value: old.Value,
			CreatedAt: now, StartedAt: since, UpdatedAt: now, ExpiresAt: needed.Add(recordMargin),
		}
		if old.ExpiresAt.After(rec.ExpiresAt) {
			rec.ExpiresAt = old.ExpiresAt
		}
		if old.Version == 0 {
			old, err = l.store.Create(ctx, rec)
		} else {
			old, err = l.store.Swap(ctx, old.Version, rec)
		}
		if err == nil {
			return since, nil
		}
	}
	return time.Time{}, err
}

// recordNeededUntil returns how long the record of the batch must last to outlive the items of this call.
func (l *Ledger) recordNeededUntil(now time.Time) time.Time {
	return now.Add(expiry.Lifetime(l.Retention, l.Sliding || l.Renewal != RenewNever)).Add(recordMargin)
}

// keepRecord renews the record of the batch, if there is one, and changes nothing else in it.
func (l *Ledger) keepRecord() error {
	rec, err := l.store.Get(l.ctx, idem.Key{Scope: kind.EachCommand, ID: l.Scope})
	if errors.Is(err, idem.ErrNotFound) {
		return nil
	} else if err != nil {
		return err
	}
	needed := l.recordNeededUntil(idem.StoreNow(l.store))
	_, err = l.Amend(l.ctx, l.store, rec, func(next *idem.Record) bool {
		short := next.ExpiresAt.Before(needed)
		next.ExpiresAt = needed.Add(recordMargin)
		return short
	})
	return err
}
