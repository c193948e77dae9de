package engine

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/item"
	"github.com/idembolt/idem/internal/engine/pagewalk"
	"github.com/idembolt/idem/internal/engine/storage"
)

var metaLapses = []byte("unresolved")

// lapsesBytes bounds the stored list, because every commit rewrites it. The newest entry is kept whatever its size.
const lapsesBytes = 512

// Lapses describes the expired items that were removed although Config.Unresolved selected them.
type Lapses struct {
	Count  uint64    `json:"count"`
	LastAt time.Time `json:"last_at"`
	Latest []Lapse   `json:"latest"` // newest first
}

// Lapse identifies one such item.
type Lapse struct {
	Key     string `json:"key"`
	Version uint64 `json:"version"`
}

// Lapses returns what the file has recorded since it was created.
func (db *DB) Lapses(ctx context.Context) (l Lapses, err error) {
	if err := db.enter(ctx); err != nil {
		return l, err
	}
	defer db.calls.leave()
	err = db.file.Read(func(root pagewalk.Bucket) error {
		m, err := loadMeta(root)
		if err == nil {
			l, err = m.lapses()
		}
		return err
	})
	return l, db.readError(err)
}

// lapses decodes the entry of that name.
func (m metadata) lapses() (l Lapses, err error) {
	if m.get(metaLapses) == nil {
		return l, nil
	}
	if err := json.Unmarshal(m.get(metaLapses), &l); err != nil {
		return l, fmt.Errorf("%w: the list of keys that expired unresolved: %w", storage.ErrCorrupt, err)
	}
	return l, nil
}

func (db *DB) unresolved(key, value []byte) bool {
	return db.config.Unresolved != nil && db.config.Unresolved(key, value)
}

// lapse must be called with every expired item that tx removes and that is the newest of its key.
func (db *DB) lapse(tx *bolt.Tx, t tree, key, value []byte) error {
	if !db.unresolved(key, value) {
		return nil
	}
	l, err := t.meta.lapses()
	entry := Lapse{string(key), item.Version(value)}
	if err != nil || slices.Contains(l.Latest, entry) { // a write and a merge can both meet the item
		return err
	}
	key, value = bytes.Clone(key), bytes.Clone(value)
	tx.OnCommit(func() { db.config.Lapsed(key, value) })
	l = Lapses{l.Count + 1, db.clock.Now().Truncate(time.Second), slices.Insert(l.Latest, 0, entry)}
	for ; ; l.Latest = l.Latest[:len(l.Latest)-1] {
		text, err := json.Marshal(l)
		if err != nil {
			return err
		}
		if len(text) <= lapsesBytes || len(l.Latest) == 1 {
			t.meta.set(metaLapses, text)
			return nil
		}
	}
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
	err := db.update(false, b.now, func(tx *bolt.Tx, t tree) error {
		for _, st := range b.lapsed {
			if err := db.lapse(tx, t, st.key, st.value); err != nil {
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
