package engine

import (
	"bytes"
	"context"

	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/item"
	"github.com/idembolt/idem/internal/engine/pagewalk"
)

// Lapses returns what the file has recorded since it was created.
func (db *DB) Lapses(ctx context.Context) (l format.Lapses, err error) {
	if err := db.enter(ctx); err != nil {
		return l, err
	}
	defer db.calls.leave()
	err = db.file.Read(func(root pagewalk.Bucket) error {
		m, err := format.LoadMeta(root)
		if err == nil {
			l, err = m.Lapses()
		}
		return err
	})
	return l, db.readError(err)
}

func (db *DB) unresolved(key, value []byte) bool {
	return db.config.Unresolved != nil && db.config.Unresolved(key, value)
}

// lapse must be called with every expired item that tx removes and that is the newest of its key.
func (db *DB) lapse(tx *format.Tx, key, value []byte) error {
	if !db.unresolved(key, value) {
		return nil
	}
	added, err := tx.Meta.AddLapse(format.Lapse{Key: string(key), Version: item.Version(value)}, db.clock.Now())
	if added {
		key, value = bytes.Clone(key), bytes.Clone(value)
		tx.Raw.OnCommit(func() { db.config.Lapsed(key, value) })
	}
	return err
}

// noteLapse is called before the batch replaces or removes an item.
func (b *batch) noteLapse(st *staged) {
	if item.Expires(st.value) <= b.now.UnixMicro() && b.db.expired(st.value, b.now) && b.db.unresolved(st.key, st.value) {
		b.lapsed = append(b.lapsed, *st)
	}
}

// commitLapses records the lapses of a batch ahead of it, because the log has no place for them. It fails only if the store is
// poisoned: on a full disk they are reported without being recorded.
func (db *DB) commitLapses(b *batch) error {
	if len(b.lapsed) == 0 {
		return nil
	}
	err := db.update(false, b.now, func(tx *format.Tx) error {
		for _, st := range b.lapsed {
			if err := db.lapse(tx, st.key, st.value); err != nil {
				return err
			}
		}
		return nil
	}, nil)
	if db.readError(err) != nil {
		for _, st := range b.lapsed {
			db.config.Lapsed(st.key, st.value)
		}
	}
	return db.usable()
}
