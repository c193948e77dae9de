package engine

import (
	"bytes"
	"fmt"
	"slices"
	"time"

	"github.com/idembolt/idem/internal/engine/clock"
	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/item"
	"github.com/idembolt/idem/internal/engine/pagewalk"
	"github.com/idembolt/idem/internal/engine/storage"
)

// batch is one unit of durability while it is planned and written: the state that its operations are
// checked against, which is what is durable and what its own earlier operations have staged.
type batch struct {
	db     *DB
	now    time.Time
	began  time.Time
	state  format.State
	staged map[string]*staged
	order  []*staged     // those that are changed
	lapsed []staged      // see noteLapse
	census format.Census // what it changes
	user   userWrites
	writes []*write // whose outcome it decides
	bytes  int64    // that it takes in the log, at most
	logged bool     // it goes to the log, not to the file
	skips  bool     // versions, which has to be kept even if nothing else is changed
	err    error    // why it was not written
}

// staged is the newest state of one key within a batch.
type staged struct {
	key     []byte
	value   []byte // nil: there is nothing
	version uint64 // of the change
	changed bool
	newKey  bool // what is there is no successor of what is durable
	damaged bool // what is durable cannot be read
}

func (db *DB) newBatch(logged bool) *batch {
	return &batch{
		db: db, now: db.clock.Now(), began: time.Now(), state: db.planned,
		staged: make(map[string]*staged), census: make(format.Census), logged: logged, bytes: batchOverhead,
	}
}

// lookup returns what the key holds, expired or not.
func (b *batch) lookup(key []byte) (*staged, error) {
	if st, ok := b.staged[string(key)]; ok {
		return st, nil
	}
	st := &staged{key: key}
	err := b.db.get(key, func(_ pagewalk.Bucket, value []byte) error {
		if value == nil {
			return nil
		}
		if err := b.db.check(key, value); err != nil {
			return err
		}
		st.value = bytes.Clone(value)
		return nil
	})
	if err != nil {
		return nil, err
	}
	b.staged[string(key)] = st
	return st, nil
}

// check returns why a value cannot be read.
func (db *DB) check(key, value []byte) error {
	if db.config.Check != nil {
		return db.config.Check(key, value)
	}
	if !item.IsWhole(key, value) {
		return fmt.Errorf("%w: what is stored under %q", storage.ErrCorrupt, key)
	}
	return nil
}

// live is lookup for what has not expired. It returns nil for the value of a key that is free.
func (b *batch) live(key []byte) (*staged, []byte, error) {
	st, err := b.lookup(key)
	if err != nil || st.value == nil || b.db.expired(st.value, b.now) {
		return st, nil, err
	}
	return st, st.value, nil
}

// expired reports whether the time of a value is over.
func (db *DB) expired(value []byte, now time.Time) bool {
	return db.clock.Expired(clock.FromMicros(item.Expires(value)), now) && (db.config.Keep == nil || !db.config.Keep(db.clock, value))
}

// removable reports whether the time of a value is over and it may go: a visitor leaves to the service what ran out while none was up.
func (db *DB) removable(value []byte, now time.Time) bool {
	at := clock.FromMicros(item.Expires(value))
	return db.expired(value, now) && slices.ContainsFunc(db.clock.Removable(now), func(s clock.Span) bool { return at.After(s.From) && !at.After(s.To) })
}

// set stages a value under the next version.
func (b *batch) set(st *staged, value []byte, expires time.Time, newKey bool) {
	b.change(st)
	item.Stamp(st.key, value, st.version, clock.Micros(expires))
	b.census.Enter(value, b.now)
	st.value, st.newKey = value, st.newKey || newKey
}

// remove stages the removal of what is there.
func (b *batch) remove(st *staged) {
	b.change(st)
	st.value, st.newKey = nil, true
}

func (b *batch) change(st *staged) {
	if st.value != nil {
		b.census.Leave(b.db.clock, st.value, b.now)
		b.noteLapse(st)
	}
	if !st.changed {
		st.changed = true
		b.order = append(b.order, st)
	}
	b.state.Version++
	st.version = b.state.Version
}

// full refuses new items when a limit is reached.
func (b *batch) full(added int64) error {
	b.db.keepsFormat.Store(false)        // even if the write is rejected: housekeeping has to make room for the next one
	if b.logged && b.db.file.IsShort() { // a claim would fit into the log, but its outcome might fit nowhere
		if err := b.db.file.CheckRoom(); err != nil {
			return full(err)
		}
	}
	if limit := b.db.config.MaxItems; limit > 0 {
		items := b.db.totals().Items
		for _, t := range b.census {
			items += t.Items
		}
		if items+added > limit {
			return fmt.Errorf("%w: it holds %d records, the limit is %d", storage.ErrFull, items, limit)
		}
	}
	if limit := b.db.config.MaxBytes; limit > 0 {
		if used := b.db.used(); used >= limit {
			return fmt.Errorf("%w: %d bytes are in use, the limit is %d", storage.ErrFull, used, limit)
		}
	}
	return nil
}

// discard stages the removal of something that cannot be read.
func (b *batch) discard(key []byte) *staged {
	st := &staged{key: key, damaged: true}
	b.staged[string(key)] = st
	b.remove(st)
	return st
}

// keys returns the keys that the batch changes.
func (b *batch) keys() [][]byte {
	keys := make([][]byte, len(b.order))
	for i, st := range b.order {
		keys[i] = st.key
	}
	return keys
}

// changes returns the changes as the tree takes them.
func (b *batch) changes(l *levels) []format.Change {
	changes := make([]format.Change, len(b.order))
	for i, st := range b.order {
		changes[i] = format.Change{
			Key: st.key, Value: st.value, Version: st.version, NewKey: st.newKey, Damaged: st.damaged,
			Hides: st.value == nil && l.hides(st.key),
		}
	}
	return changes
}
