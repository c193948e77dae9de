package engine

import (
	"context"
	"fmt"
	"slices"
	"time"

	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/checked"
	"github.com/idembolt/idem/internal/engine/clock"
	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/storage"
)

// Lost returns the lost ranges that have not expired. The caller must not change them.
func (db *DB) Lost() []format.LostRange { return db.lostIn(db.levels.Load()) }

func (db *DB) lostIn(l *levels) format.Losses {
	return l.lost.Without(func(r format.LostRange) bool { return db.clock.Expired(r.Until, db.clock.Now()) })
}

// Loss returns the key that names the lost ranges, or "" if there are none.
func (db *DB) Loss() string {
	if lost := db.lostIn(db.levels.Load()); len(lost) > 0 {
		return lost.Name()
	}
	return ""
}

// LossWarning describes the lost ranges and how to accept the loss, or returns "". It names no user's key, so it can be logged.
func (db *DB) LossWarning() string {
	lost := db.lostIn(db.levels.Load())
	if len(lost) == 0 {
		return ""
	}
	last := slices.MaxFunc(lost, func(a, b format.LostRange) int { return a.Until.Compare(b.Until) })
	return fmt.Sprintf("records were lost to corruption, and their keys are rejected until %s; to let them run again: idemctl purge --damaged %s",
		db.clock.Machine().Wall(last.Until).UTC().Format(time.RFC3339), lost.Name())
}

// lostError returns ErrCorrupt for a key that may have been lost, and for the name of the loss.
func (db *DB) lostError(l *levels, key []byte) error {
	if len(l.lost) == 0 {
		return nil
	}
	if lost := db.lostIn(l); lost.Covers(key) || lost.IsNamed(key) {
		return fmt.Errorf("%w: the record of %q may have been lost; see idemctl check", storage.ErrCorrupt, key)
	}
	return nil
}

// Lose durably adds lost ranges. Each lasts at least as long as the items that it covers, which may be out of date.
func (db *DB) Lose(ctx context.Context, ranges ...format.LostRange) error {
	if err := db.enter(ctx); err != nil {
		return err
	}
	defer db.calls.leave()
	return db.changeLost(func(tx *bolt.Tx, l *levels) (format.Losses, error) {
		lost, memory := slices.Clone(l.lost), l.allInMemory()
		for _, r := range ranges {
			r = r.Prepared()
			m := l.merge(checked.Root(tx), []byte(r.From), nil, memory)
			for key, value := m.Next(); key != nil && (r.To == "" || string(key) < r.To); key, value = m.Next() {
				r.Outlast(key, value)
			}
			if m.Err() != nil {
				return nil, m.Err()
			}
			lost = append(lost, r)
		}
		return lost, nil
	})
}

// changeLost replaces the lost ranges in one commit.
func (db *DB) changeLost(change func(*bolt.Tx, *levels) (format.Losses, error)) error {
	if db.config.ReadOnly {
		return storage.ErrReadOnly
	}
	var next format.Losses
	return full(db.readError(db.update(false, db.clock.Now(), func(tx *format.Tx) (err error) {
		if next, err = change(tx.Raw, db.levels.Load()); err != nil {
			return err
		}
		next = next.Without(format.LostRange.IsEmpty)
		tx.Meta.Set(format.MetaLost, next.Encode())
		return nil
	}, func() { db.setLevels(func(l *levels) { l.lost = next }) })))
}

// discard applies an Op whose condition is Damaged. It accepts the loss of its key, or all of the loss that the key names.
func (db *DB) discard(ctx context.Context, w *opWrite) error {
	if err := db.enter(ctx); err != nil {
		return err
	}
	defer db.calls.leave()
	key := w.op.Key
	if db.lostIn(db.levels.Load()).IsNamed(key) {
		return db.changeLost(func(_ *bolt.Tx, l *levels) (format.Losses, error) {
			if !db.lostIn(l).IsNamed(key) {
				return nil, storage.ErrConflict
			}
			return nil, nil
		})
	}
	// The tombstone comes first, so that an older item never reappears.
	if err := db.write(ctx, &w.write); err != nil || !db.levels.Load().lost.Covers(key) {
		return err
	}
	return db.changeLost(func(_ *bolt.Tx, l *levels) (format.Losses, error) {
		lost := slices.Clone(l.lost)
		for i, r := range lost {
			if r.Covers(key) {
				lost[i].Except = format.SortedSet(append(slices.Clip(r.Except), string(key)))
			}
		}
		return lost, nil
	})
}

// expireLost removes a range when an item with the same expiry could be removed.
func (db *DB) expireLost() error {
	over := func(r format.LostRange) bool {
		return slices.ContainsFunc(db.clock.Removable(db.clock.Now()), func(s clock.Span) bool { return r.Until.After(s.From) && !r.Until.After(s.To) })
	}
	if db.config.ReadOnly || !slices.ContainsFunc(db.levels.Load().lost, over) {
		return nil
	}
	return db.changeLost(func(_ *bolt.Tx, l *levels) (format.Losses, error) { return l.lost.Without(over), nil })
}
