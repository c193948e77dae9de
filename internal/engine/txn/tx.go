package txn

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/batch"
	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/item"
	"github.com/idembolt/idem/internal/engine/overlay"
	"github.com/idembolt/idem/internal/engine/pagewalk"
	"github.com/idembolt/idem/internal/engine/storage"
)

// MaxTxBytes bounds the keys and values that one transaction may write, and those that it may read.
const MaxTxBytes = 64 << 20

// ErrRaced is returned by Update when something that the transaction requires does not hold any more. Nothing was written.
var ErrRaced = errors.New("what the transaction requires was changed")

// Tx is an optimistic transaction on the callers' buckets of the file, and on items. It holds no lock: its reads see what is
// committed, and itself; its writes stay in memory. Before the commit it is checked that what was read is still so.
//
// It is safe for concurrent use. When its function has returned, every method returns ErrTxEnded.
type Tx struct {
	m     *Manager
	root  pagewalk.Bucket // of a View, which reads one snapshot; else it does not exist
	began uint64          // how many commits of transactions were published before

	mu      sync.Mutex
	ended   bool
	err     error // that keeps it from committing
	written int64
	read    int64
	reads   []txRead
	seen    int // pairs that were read
	views   int // states that they were read from, at most
	open    int // loops over a Range that have not ended
	buckets map[string]*bucketWrites
	order   []string // of buckets, as they were first written
	items   map[string]*txItem
	sets    []string // keys of items, as they were first written
	last    *conclusion
}

// bucketWrites is what a transaction has written to a bucket.
type bucketWrites struct {
	recent   map[string][]byte // not in values yet; nil: deleted
	values   overlay.Writes
	appended [][]byte
	// resume maps the start of an earlier Range to the key before which it found only stored pairs
	// that values replaces. That read is checked at the commit, so another Range need not repeat it.
	resume map[string][]byte
}

func (w *bucketWrites) get(key []byte) (value []byte, written bool) {
	if value, written = w.recent[string(key)]; written {
		return value, true
	}
	return w.values.Get(key)
}

// ordered returns all puts and deletions so far. They enter the tree late and sorted, because
// scattered inserts into a large one miss the processor's caches.
func (w *bucketWrites) ordered() overlay.View {
	for _, key := range slices.Sorted(maps.Keys(w.recent)) {
		w.values.Set([]byte(key), w.recent[key])
	}
	w.recent = make(map[string][]byte)
	return w.values.Snapshot()
}

// txItem is an item that a transaction has read or written.
type txItem struct {
	base    uint64 // version that was read; 0 if there was nothing
	checked bool   // base must still be so at the commit
	written bool
	value   []byte // that was written; nil: removed
	expires time.Time
}

// conclusion is the last item of a transaction.
type conclusion struct {
	key, value []byte
	expires    time.Time
	over       uint64 // version that the key must have at the commit
}

func (m *Manager) newTx() *Tx {
	return &Tx{m: m, began: m.txs.began(), buckets: make(map[string]*bucketWrites), items: make(map[string]*txItem)}
}

// Update runs fn in a transaction, again while something it has read was changed meanwhile, and commits it. It returns the
// version that the item of Conclude has got, and fn's error with nothing written. A panic in fn goes on.
func (m *Manager) Update(ctx context.Context, fn func(*Tx) error) (version uint64, err error) {
	for {
		if err := m.r.Health.Enter(ctx); err != nil {
			return 0, err
		}
		m.r.Health.Leave()
		if m.write == nil {
			return 0, storage.ErrReadOnly
		}
		version, err := m.tryUpdate(ctx, fn)
		if !errors.Is(err, ErrAgain) {
			return version, err
		}
	}
}

func (m *Manager) tryUpdate(ctx context.Context, fn func(*Tx) error) (version uint64, err error) {
	tx := m.newTx()
	defer func() { _ = tx.End() }()
	err = fn(tx)
	if failed := tx.End(); err == nil {
		err = failed
	}
	if err != nil || tx.readsOnly() {
		if changed := tx.stillTrue(ctx); changed != nil {
			return 0, changed
		}
		return 0, err
	}
	if err := tx.checkEarly(ctx); err != nil {
		return 0, err
	}
	writes := tx.userWrites() // here, where nobody waits for it
	err = m.write(ctx, int(tx.written), func(b *batch.Batch) (err error) {
		version, err = tx.plan(b, writes)
		return err
	})
	return version, err
}

// View runs fn on one durable state of the callers' buckets. Its transaction cannot write, which is ErrReadOnly, and has no
// items.
func (m *Manager) View(ctx context.Context, fn func(*Tx) error) error {
	if err := m.r.Health.Enter(ctx); err != nil {
		return err
	}
	defer m.r.Health.Leave()
	var fnErr error
	var thrown any
	returned := false
	err := m.r.ReadBuckets(func(root pagewalk.Bucket) error {
		tx := m.newTx()
		tx.root = root
		defer func() {
			_ = tx.End()
			if !returned {
				thrown = recover() // it is no fault of the file's
			}
		}()
		fnErr = fn(tx)
		returned = true
		return nil
	})
	if thrown != nil {
		panic(thrown)
	}
	if err != nil {
		return m.r.Health.ReadError(err)
	}
	return fnErr
}

// ErrOpenRange keeps a transaction from committing whose function has returned while something still reads from a Range:
// what it has seen is not known.
var ErrOpenRange = fmt.Errorf("%w: the function has returned within a Range", storage.ErrInvalidInput)

// End ends the use of the transaction and returns what keeps it from committing.
func (tx *Tx) End() error {
	tx.mu.Lock()
	defer tx.mu.Unlock()
	if tx.open > 0 && !tx.ended && !tx.root.Exists() {
		tx.err = ErrOpenRange
	}
	tx.ended = true
	return tx.err
}

// Usable returns the error that every method would return now, or nil.
func (tx *Tx) Usable() error {
	tx.mu.Lock()
	defer tx.mu.Unlock()
	return tx.use(false)
}

// use checks whether a method may be called. The caller holds mu.
func (tx *Tx) use(write bool) error {
	switch {
	case tx.ended:
		return storage.ErrTxEnded
	case write && tx.root.Exists():
		return storage.ErrReadOnly
	}
	return tx.err
}

// Fail keeps the transaction from committing and returns err.
func (tx *Tx) Fail(err error) error {
	tx.mu.Lock()
	defer tx.mu.Unlock()
	return tx.fail(err)
}

func (tx *Tx) fail(err error) error {
	if tx.err == nil {
		tx.err = err
	}
	return err
}

// grow counts what is written, or read, and must be kept in memory.
func (tx *Tx) grow(total *int64, bytes int) error {
	*total += int64(bytes) + pairOverhead
	if *total > MaxTxBytes {
		verb := "writes"
		if total == &tx.read {
			verb = "reads"
		}
		return tx.fail(fmt.Errorf("%w: the transaction %s more than %d bytes", storage.ErrInvalidInput, verb, MaxTxBytes))
	}
	return nil
}

// Item returns a copy of what a key holds, nil if nothing or something that has expired. What the transaction itself has
// written is not seen. At the commit the key must still hold the same.
func (tx *Tx) Item(ctx context.Context, key []byte) ([]byte, error) {
	tx.mu.Lock()
	defer tx.mu.Unlock()
	if err := tx.use(false); err != nil {
		return nil, err
	}
	var value []byte
	err := tx.m.r.Lookup(key, func(_ pagewalk.Bucket, v []byte) error {
		if v == nil {
			return nil
		}
		if err := tx.m.r.CheckValue(key, v); err != nil {
			return err
		}
		if !tx.m.r.Expired(v, tx.m.r.Clock.Now()) {
			value = bytes.Clone(v)
		}
		return nil
	})
	if err != nil {
		return nil, tx.fail(err)
	}
	if tx.items[string(key)] == nil {
		tx.items[string(key)] = &txItem{base: item.Version(value), checked: true}
	}
	return value, nil
}

// Set has the key hold a value from the commit on. See engine.Op.Value.
func (tx *Tx) Set(key, value []byte, expires time.Time) error { return tx.put(key, value, expires) }

// Remove has the key hold nothing from the commit on.
func (tx *Tx) Remove(key []byte) error { return tx.put(key, nil, time.Time{}) }

func (tx *Tx) put(key, value []byte, expires time.Time) error {
	tx.mu.Lock()
	defer tx.mu.Unlock()
	if err := tx.use(true); err != nil {
		return err
	}
	if err := tx.grow(&tx.written, len(key)+len(value)); err != nil {
		return err
	}
	i := tx.items[string(key)]
	if i == nil {
		i = &txItem{}
		tx.items[string(key)] = i
	}
	if !i.written {
		tx.sets = append(tx.sets, string(key))
	}
	i.written, i.value, i.expires = true, value, expires
	return nil
}

// Conclude adds the last item, which may be done when the function has ended. The commit fails with ErrRaced unless the key
// holds the version over then, or nothing if that is 0. drop forgets what was written before and what has failed, not what was
// read.
func (tx *Tx) Conclude(key, value []byte, expires time.Time, over uint64, drop bool) {
	tx.mu.Lock()
	defer tx.mu.Unlock()
	if drop {
		tx.err, tx.written, tx.order, tx.sets = nil, 0, nil, nil // only what order and sets name is written
	}
	tx.last = &conclusion{key, value, expires, over}
	tx.written += int64(len(value))
}

// Get returns a copy of the value of a key in a bucket, or nil if there is none.
func (tx *Tx) Get(bucket string, key []byte) ([]byte, error) {
	tx.mu.Lock()
	defer tx.mu.Unlock()
	if err := tx.check(bucket, key, false); err != nil {
		return nil, err
	}
	if own := tx.buckets[bucket]; own != nil {
		if value, ok := own.get(key); ok {
			return bytes.Clone(value), nil
		}
	}
	r := txRead{bucket: bucket, from: bytes.Clone(key), to: bytes.Clone(key)}
	var value []byte
	err := tx.look(func(root pagewalk.Bucket) (err error) {
		value = nil
		r.sum, err = r.scan(root, func(_, v []byte) { value = append([]byte{}, v...) })
		return err
	})
	tx.seen++
	if err != nil {
		return nil, tx.fail(err)
	}
	return value, tx.noteRead(r)
}

// Put sets the value of a key: 1 to 32,768 bytes, and a value that may be empty.
func (tx *Tx) Put(bucket string, key, value []byte) error {
	return tx.write(bucket, key, append([]byte{}, value...))
}

// Delete removes a key. It is no error if there is none.
func (tx *Tx) Delete(bucket string, key []byte) error { return tx.write(bucket, key, nil) }

func (tx *Tx) write(bucket string, key, value []byte) error {
	tx.mu.Lock()
	defer tx.mu.Unlock()
	if err := tx.check(bucket, key, true); err != nil {
		return err
	}
	if err := tx.grow(&tx.written, len(key)+len(value)); err != nil {
		return err
	}
	tx.writes(bucket).recent[string(key)] = value
	return nil
}

// Append adds a value under the next number of the bucket, 8 bytes in big-endian order, counted from 1. The number is given at
// the commit, in the order of commits, so the transaction itself does not see what it has appended.
func (tx *Tx) Append(bucket string, value []byte) error {
	tx.mu.Lock()
	defer tx.mu.Unlock()
	if err := tx.check(bucket, []byte{0}, true); err != nil {
		return err
	}
	if err := tx.grow(&tx.written, len(value)); err != nil {
		return err
	}
	w := tx.writes(bucket)
	w.appended = append(w.appended, append([]byte{}, value...))
	return nil
}

func (tx *Tx) writes(bucket string) *bucketWrites {
	w := tx.buckets[bucket]
	if w == nil {
		w = &bucketWrites{recent: make(map[string][]byte), resume: make(map[string][]byte)}
		tx.buckets[bucket] = w
		tx.order = append(tx.order, bucket)
	}
	return w
}

func (tx *Tx) check(bucket string, key []byte, write bool) error {
	if err := tx.use(write); err != nil {
		return err
	}
	switch {
	case bucket == "" || len(bucket) > bolt.MaxKeySize:
		return tx.fail(fmt.Errorf("%w: a bucket needs a name of 1 to %d bytes", storage.ErrInvalidInput, bolt.MaxKeySize))
	case strings.HasPrefix(bucket, format.ReservedPrefix):
		return tx.fail(fmt.Errorf("%w: bucket %q: names that begin with %q are reserved", storage.ErrInvalidInput, bucket, format.ReservedPrefix))
	case len(key) == 0 || len(key) > bolt.MaxKeySize:
		return tx.fail(fmt.Errorf("%w: bucket %q: a key has 1 to %d bytes, this one %d", storage.ErrInvalidInput, bucket, bolt.MaxKeySize, len(key)))
	}
	return nil
}
