package engine

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/checked"
	"github.com/idembolt/idem/internal/engine/clock"
	"github.com/idembolt/idem/internal/engine/item"
	"github.com/idembolt/idem/internal/engine/pagewalk"
	"github.com/idembolt/idem/internal/engine/storage"
)

// The tree is the part of the file that is changed in place: one bbolt bucket of items by key, and
// an index of them by expiry. It takes what commits without the log: transactions, large items,
// everything of short-lived holders. What it has under a key is newer than what runs have.

// indexFill is how full pages of the expiry index are made: entries arrive nearly in order.
const indexFill = 0.9

// buriedFor is how long a removal stays in the tree before it is asked again whether anything older
// still lies under it.
const buriedFor = time.Hour

// change replaces or, with a nil value, removes one item of the tree.
type change struct {
	key     []byte
	value   []byte
	version uint64
	newKey  bool // no successor of what was there: its counts go
	damaged bool // what is there cannot be read
	hides   bool // the log or a run may have an older item of the key
}

// tree is the tree within a transaction.
type tree struct {
	items, expiry, counts *checked.Bucket
	state                 *state
	meta                  metadata
	keys                  *treeKeys
	now                   time.Time
}

func (db *DB) treeOf(tx *bolt.Tx, s *state, now time.Time) tree {
	t := tree{items: checked.Open(tx, bucketTree), expiry: checked.Open(tx, bucketExpiry), counts: openNotes(tx), state: s, keys: &db.inTree, now: now}
	runs := db.levels.Load().runs
	t.items.Trust, t.items.Committed.Owns = readTree(checked.Root(tx), runs).keyIntact, runs.OnlyTreeReaches
	t.expiry.Raw.FillPercent = indexFill
	return t
}

// get returns the value of a key, or nil. Like checked.Bucket.Get it aborts the transaction on corruption, which includes another
// key's item that corruption has given this key.
func (t tree) get(key []byte) []byte {
	value := t.items.Get(key)
	if value != nil && !t.items.Trust(pagewalk.Item{Key: key, Value: value}) {
		panic(pagewalk.Problem{Page: t.items.Committed.Page(), Detail: "a key in its bucket is corrupt"})
	}
	return value
}

// apply makes the change. What the tree has under the key must be older.
func (t tree) apply(c *change) error {
	if err := t.take(c.key, t.get(c.key), c.damaged); err != nil {
		return err
	}
	if c.newKey {
		if err := t.counts.Delete(c.key); err != nil {
			return err
		}
	}
	switch {
	case c.value != nil:
		t.state.items++
		t.state.bytes += int64(len(c.value))
		return t.put(c.key, c.value)
	case c.hides:
		return t.put(c.key, item.Removal(c.key, c.version, clock.Micros(t.now.Add(buriedFor))))
	}
	return nil
}

// isNewer reports whether what the tree has is at least as new as a version. One that was never given is
// a damaged one.
func (t tree) isNewer(old []byte, version uint64) bool {
	return old != nil && item.Version(old) >= version && item.Version(old) <= t.state.version
}

func (t tree) put(key, value []byte) error {
	t.keys.add(key)
	return errors.Join(t.items.Put(key, value), t.expiry.Put(due{item.Expires(value), key}.encode(), nil))
}

// take removes what the tree has under a key, with its entry in the index.
func (t tree) take(key, old []byte, damaged bool) error {
	if old == nil {
		return nil
	}
	if len(old) != item.HeadBytes { // no removal
		t.state.items--
		t.state.bytes -= int64(len(old))
	}
	var err error
	if damaged {
		err = t.deleteEntries(key)
	} else {
		err = t.expiry.Delete(due{item.Expires(old), key}.encode())
	}
	return errors.Join(err, t.items.Delete(key))
}

// expire removes an item whose time is over, or a removal that may have served its time. Its version stays
// for what it hides.
func (t tree) expire(key, value []byte, hides bool) error {
	version := item.Version(value)
	if err := errors.Join(t.take(key, value, false), t.counts.Delete(key)); err != nil || !hides {
		return err
	}
	return t.put(key, item.Removal(key, version, clock.Micros(t.now.Add(buriedFor))))
}

// deleteEntries removes every entry of the index for a key, by looking at all of them: a damaged
// item does not say which one is its own.
func (t tree) deleteEntries(key []byte) error {
	var own [][]byte
	err := t.expiry.ForEach(func(entry, _ []byte) error {
		if len(entry) >= 8 && bytes.Equal(entry[8:], key) {
			own = append(own, bytes.Clone(entry))
		}
		return nil
	})
	for _, entry := range own {
		if err == nil {
			err = t.expiry.Delete(entry)
		}
	}
	return err
}

// due is an entry of the expiry index: which item runs out at a time, in microseconds.
type due struct {
	at  int64
	key []byte
}

// encode returns the stored form: 8 bytes time and the key.
func (d due) encode() []byte {
	return append(binary.BigEndian.AppendUint64(make([]byte, 0, 8+len(d.key)), uint64(d.at)), d.key...)
}

func decodeDue(b []byte) (due, error) {
	if len(b) < 8 {
		return due{}, fmt.Errorf("%w: an entry of the expiry index has %d bytes", storage.ErrCorrupt, len(b))
	}
	return due{int64(binary.BigEndian.Uint64(b)), bytes.Clone(b[8:])}, nil
}

// dueWithin returns up to limit entries of the index whose time is within the interval, oldest first,
// beginning behind the entry after. An entry may be out of date: the item has the last word.
func dueWithin(root pagewalk.Bucket, interval clock.Span, after *due, limit int) ([]due, error) {
	from := due{at: clock.Micros(interval.From) + 1}.encode()
	if after != nil {
		from = append(after.encode(), 0) // the smallest entry above it
	}
	index, err := readTree(root, nil).bucket(bucketExpiry)
	if err != nil {
		return nil, err
	}
	var entries []due
	for c := index.Cursor(from); len(entries) < limit; {
		entry, err := c.Next()
		if err != nil {
			return nil, fmt.Errorf("%w: %w", storage.ErrCorrupt, err)
		}
		if entry.Key == nil {
			break
		}
		d, err := decodeDue(entry.Key)
		if err != nil || d.at > clock.Micros(interval.To) {
			return entries, err
		}
		entries = append(entries, d)
	}
	return entries, nil
}
