package format

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/idembolt/idem/internal/engine/checked"
	"github.com/idembolt/idem/internal/engine/clock"
	"github.com/idembolt/idem/internal/engine/item"
	"github.com/idembolt/idem/internal/engine/pagewalk"
	"github.com/idembolt/idem/internal/engine/storage"
)

const (
	// DirectBytes is the size from which an item goes to the file immediately: writing it twice would
	// cost more than the sync it saves.
	DirectBytes = 64 << 10
	// ElementBytes is about what bbolt stores in addition to a key and its value.
	ElementBytes = 20
)

// TreeBytes returns what an item or a tombstone takes in the tree and its index.
func TreeBytes(key, value []byte) int64 {
	return int64(2*(len(key)+ElementBytes) + max(len(value), item.HeadBytes))
}

// IsTombstone reports whether a merged item marks its key as absent. A zeroed value in the file does not.
func IsTombstone(key, value []byte) bool {
	return len(value) == item.HeadBytes && (&value[0] == &Removed[0] || item.IsRemoval(value) && item.IsWhole(key, value))
}

// Removed is a tombstone in the journal. IsTombstone recognizes it by its address.
var Removed = make([]byte, item.HeadBytes)

// IndexFill is how full pages of the expiry index are made: entries arrive nearly in order.
const IndexFill = 0.9

// BuriedFor is how long a removal stays in the tree before it is asked again whether anything older
// still lies under it. Each such check rewrites it.
const BuriedFor = 24 * time.Hour

// Change replaces or, with a nil value, removes one item of the tree.
type Change struct {
	Key     []byte
	Value   []byte
	Version uint64
	NewKey  bool // no successor of what was there: its counts go
	Damaged bool // what is there cannot be read
	Hides   bool // the log or a run may have an older item of the key
}

// Tree is the tree within a transaction.
//
// The tree is the part of the file that is changed in place: one bbolt bucket of items by key, and
// an index of them by expiry. It takes what commits without the log: transactions, large items,
// everything of short-lived holders. What it has under a key is newer than what runs have.
type Tree struct {
	Items, Expiry, Counts *checked.Bucket
	state                 *State
	Keys                  *TreeKeys
	now                   time.Time
	unindexed             map[string]int64 // the expiry of each item that waits for Index
}

// Get returns the value of a key, or nil. Like checked.Bucket.Get it aborts the transaction on corruption, which includes another
// key's item that corruption has given this key.
func (t Tree) Get(key []byte) []byte {
	if !t.Keys.MayHave(key) {
		return nil
	}
	value := t.Items.Get(key)
	if value != nil && !t.Items.Trust(pagewalk.Item{Key: key, Value: value}) {
		panic(pagewalk.Problem{Page: t.Items.Committed.Page(), Detail: "a key in its bucket is corrupt"})
	}
	return value
}

// Apply makes the change. What the tree has under the key must be older.
func (t Tree) Apply(c *Change) error {
	if err := t.Take(c.Key, t.Get(c.Key), c.Damaged); err != nil {
		return err
	}
	if c.NewKey {
		if err := t.Counts.Delete(c.Key); err != nil {
			return err
		}
	}
	switch {
	case c.Value != nil:
		t.state.Items++
		t.state.Bytes += int64(len(c.Value))
		return t.put(c.Key, c.Value)
	case c.Hides:
		return t.put(c.Key, item.Removal(c.Key, c.Version, clock.Micros(t.now.Add(BuriedFor))))
	}
	return nil
}

func (t Tree) put(key, value []byte) error {
	t.Keys.Add(key)
	t.unindexed[string(key)] = item.Expires(value)
	return t.Items.Put(key, value)
}

// Index adds the items that were put since its last call to the expiry index, and must precede the
// commit. It adds them in the index's own order: bbolt splits no page before the commit, so inserts
// in the order of the keys would take quadratic time.
func (t Tree) Index() error {
	entries := make([][]byte, 0, len(t.unindexed))
	for key, at := range t.unindexed {
		entries = append(entries, Due{at, []byte(key)}.Encode())
	}
	clear(t.unindexed)
	slices.SortFunc(entries, bytes.Compare)
	for _, entry := range entries {
		if err := t.Expiry.Put(entry, nil); err != nil {
			return err
		}
	}
	return nil
}

// Take removes what the tree has under a key, with its entry in the index. It fails if corruption may have renamed the item:
// the entry would remain, and a later repair would report the key as lost although the caller has replaced it.
func (t Tree) Take(key, old []byte, corrupt bool) error {
	if old == nil {
		if !t.Keys.MayHave(key) {
			return nil
		}
		return t.Items.VerifyPlace(key)
	}
	if len(old) != item.HeadBytes { // no removal
		t.state.Items--
		t.state.Bytes -= int64(len(old))
	}
	delete(t.unindexed, string(key))
	var err error
	if corrupt {
		err = t.deleteEntries(key)
	} else {
		err = t.Expiry.Delete(Due{item.Expires(old), key}.Encode())
	}
	return errors.Join(err, t.Items.Delete(key))
}

// Expire removes an item whose time is over, or a removal that may have served its time. Its version stays
// for what it hides.
func (t Tree) Expire(key, value []byte, hides bool) error {
	version := item.Version(value)
	if err := errors.Join(t.Take(key, value, false), t.Counts.Delete(key)); err != nil || !hides {
		return err
	}
	return t.put(key, item.Removal(key, version, clock.Micros(t.now.Add(BuriedFor))))
}

// deleteEntries removes every entry of the index for a key, by looking at all of them: a damaged
// item does not say which one is its own.
func (t Tree) deleteEntries(key []byte) error {
	var own [][]byte
	err := t.Expiry.ForEach(func(entry, _ []byte) error {
		if len(entry) >= 8 && bytes.Equal(entry[8:], key) {
			own = append(own, bytes.Clone(entry))
		}
		return nil
	})
	for _, entry := range own {
		if err == nil {
			err = t.Expiry.Delete(entry)
		}
	}
	return err
}

// Due is an entry of the expiry index: an item and its expiry, in microseconds.
type Due struct {
	At  int64
	Key []byte
}

// Encode returns the stored form: 8 bytes time and the key.
func (d Due) Encode() []byte {
	return append(binary.BigEndian.AppendUint64(make([]byte, 0, 8+len(d.Key)), uint64(d.At)), d.Key...)
}

// DecodeDue reverses Due.Encode.
func DecodeDue(b []byte) (Due, error) {
	if len(b) < 8 {
		return Due{}, fmt.Errorf("%w: an entry of the expiry index has %d bytes", storage.ErrCorrupt, len(b))
	}
	return Due{int64(binary.BigEndian.Uint64(b)), bytes.Clone(b[8:])}, nil
}

// DueWithin returns up to limit entries of the index whose time is within the interval, oldest first,
// beginning behind the entry after. An entry may be out of date: the item has the last word.
func DueWithin(root pagewalk.Bucket, interval clock.Span, after *Due, limit int) ([]Due, error) {
	from := Due{At: clock.Micros(interval.From) + 1}.Encode()
	if after != nil {
		from = append(after.Encode(), 0) // the smallest entry above it
	}
	index, err := ReadTree(root, nil).Bucket(BucketExpiry)
	if err != nil {
		return nil, err
	}
	var entries []Due
	for c := index.Cursor(from); len(entries) < limit; {
		entry, err := c.Next()
		if err != nil {
			return nil, fmt.Errorf("%w: %w", storage.ErrCorrupt, err)
		}
		if entry.Key == nil {
			break
		}
		d, err := DecodeDue(entry.Key)
		if err != nil || d.At > clock.Micros(interval.To) {
			return entries, err
		}
		entries = append(entries, d)
	}
	return entries, nil
}
