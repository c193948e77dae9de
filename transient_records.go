package idem

import (
	"context"
	"iter"
	"time"
)

// Create implements Store.
func (t *TransientStore) Create(ctx context.Context, rec Record) (Record, error) {
	return t.write(ctx, rec, func(s *BoltStore, rec Record) (Record, error) { return s.Create(ctx, rec) })
}

// Swap implements Store.
func (t *TransientStore) Swap(ctx context.Context, version uint64, rec Record) (Record, error) {
	return t.write(ctx, rec, func(s *BoltStore, rec Record) (Record, error) { return s.Swap(ctx, version, rec) })
}

// write stores a record that the caller dated by Now. The file may be ahead of that: only the first commit after a boot
// fixes store time, and an operator may reset it. The record then keeps its full lease and retention.
func (t *TransientStore) write(ctx context.Context, rec Record, put func(*BoltStore, Record) (Record, error)) (stored Record, err error) {
	datedBy := t.last.Load()
	err = t.call(ctx, access{}, func(s *BoltStore) (err error) {
		if s.db.Clock() != datedBy {
			if ahead := s.Now().Sub(datedBy.Resumed()); ahead > time.Second {
				rec = rec.shifted(ahead)
			}
		}
		stored, err = put(s, rec)
		return err
	})
	return stored, err
}

// Delete implements Store.
func (t *TransientStore) Delete(ctx context.Context, key Key, version uint64) error {
	return t.call(ctx, access{}, func(s *BoltStore) error { return s.Delete(ctx, key, version) })
}

// Get implements Store.
func (t *TransientStore) Get(ctx context.Context, key Key) (rec Record, err error) {
	err = t.call(ctx, access{readOnly: true, key: []byte(key.String())}, func(s *BoltStore) (err error) {
		rec, err = s.Get(ctx, key)
		return err
	})
	return rec, err
}

// Info describes the store. It only reads, like Get. See BoltInfo.
func (t *TransientStore) Info(ctx context.Context) (info BoltInfo, err error) {
	err = t.read(ctx, func(s *BoltStore) (err error) {
		info, err = s.Info(ctx)
		return err
	})
	return info, err
}

// History is BoltStore.History. It lacks the counts that other processes have not saved yet.
func (t *TransientStore) History(ctx context.Context) (hours []HourCounts, err error) {
	err = t.read(ctx, func(s *BoltStore) (err error) {
		hours, err = s.history(ctx, &t.events)
		return err
	})
	return hours, err
}

// read calls fn, which changes nothing and may run twice.
func (t *TransientStore) read(ctx context.Context, fn func(*BoltStore) error) error {
	return t.call(ctx, access{readOnly: true}, fn)
}

// Scan implements Store. The file is not locked while the caller works on a record.
func (t *TransientStore) Scan(ctx context.Context, q Query) iter.Seq2[Record, error] {
	return scanPages(q, false, func(p *scannedPage) error {
		empty := *p
		return t.call(ctx, access{readOnly: true}, func(s *BoltStore) error {
			*p = empty
			return s.scanPage(ctx, q, p)
		})
	})
}

// Expire implements Store. Records that ran out while the service that owns the
// file was down are left to it.
func (t *TransientStore) Expire(ctx context.Context, limit int) (removed int, err error) {
	err = t.call(ctx, access{}, func(s *BoltStore) (err error) {
		if removed, err = s.Expire(ctx, limit); err != nil {
			return err
		}
		return s.saveCounts() // a process that only replays has no other write
	})
	return removed, err
}

func (s *BoltStore) saveCounts() error {
	if s.config.ReadOnly {
		return nil
	}
	defer s.forgetCounted()
	return s.err(s.db.SaveCounts())
}
