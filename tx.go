package idem

import (
	"context"
	"iter"
	"sync"

	"github.com/idembolt/idem/internal/engine/txn"
)

// MaxTxBytes bounds the keys and values that one transaction may write, and what it has
// to remember of those that it reads.
const MaxTxBytes = txn.MaxTxBytes

// Tx is a transaction on a BoltStore's file: on buckets of the caller's own, by
// Bucket, and on records, by Records. DoTx and BoltStore.Update hand one out, and
// what is written through it becomes durable with one commit, or not at all.
//
// A transaction holds no lock. Its reads see what is committed, and itself; its
// writes stay in memory. Before the commit it is checked that what was read is
// still so; if it is not, the function runs again on a new transaction. So
// transactions behave as if they had run one after the other, and a slow one
// keeps nobody else from working. A function that was given a wrong picture,
// because of changes between two reads, runs again: it neither commits on it, nor is
// an error that it returns on account of it passed on.
//
// It is safe for concurrent use. When the function has returned, every method
// returns ErrTxEnded.
type Tx struct {
	tx      *txn.Tx
	store   *BoltStore
	view    bool     // it reads one snapshot and has no records
	attempt *Attempt // of a DoTx; else nil

	mu      sync.Mutex
	records map[Key]*txRecord
}

func newTx(s *BoltStore, tx *txn.Tx) *Tx {
	return &Tx{tx: tx, store: s, records: make(map[Key]*txRecord)}
}

// Attempt returns the attempt of a DoTx, or nil. Its Version is 0: nothing it
// writes needs a fence.
func (tx *Tx) Attempt() *Attempt { return tx.attempt }

// BelongsTo reports whether the transaction is one of this store.
func (tx *Tx) BelongsTo(s *BoltStore) bool { return tx.store == s }

// Bucket returns the bucket of that name at the top of the file, which the first
// write makes. Names that begin with "idem." are reserved: every method of such a
// bucket, and of one without a name, returns ErrInvalidInput.
func (tx *Tx) Bucket(name string) *Bucket { return &Bucket{tx, name} }

// Update runs fn in a transaction and commits it. It returns fn's error, with
// nothing written; ErrReadOnly, ErrClosed, ErrFull or ErrPoisoned as Create does;
// and ctx's error if that ends first, with nothing written.
//
// fn may run more than once and must do nothing that cannot be repeated, except
// through its transaction. One that by other means changes what it has read runs
// again for ever. A panic in fn goes on, with nothing written.
func (s *BoltStore) Update(ctx context.Context, fn func(*Tx) error) error {
	_, err := s.transact(ctx, fn)
	return err
}

// transact runs fn in a transaction and returns the version that its record of Tx.conclude has got.
func (s *BoltStore) transact(ctx context.Context, fn func(*Tx) error) (version uint64, err error) {
	version, err = s.db.Update(ctx, func(inner *txn.Tx) error {
		tx := newTx(s, inner)
		err := fn(tx)
		if !tx.stillHeld() {
			return txn.ErrAgain
		}
		return err
	})
	return version, s.err(err)
}

// View runs fn on one durable state of the file's buckets. Its transaction cannot
// write, which is ErrReadOnly, and has no records. While fn runs the file cannot
// use its free pages again, nor grow on systems with little address space, and
// Close waits: fn should not take long, and must not use the store otherwise.
func (s *BoltStore) View(ctx context.Context, fn func(*Tx) error) error {
	return s.err(s.db.View(ctx, func(view *txn.Tx) error {
		tx := newTx(s, view)
		tx.view = true
		return fn(tx)
	}))
}

// Buckets returns the names of all buckets that transactions have made, in order.
func (s *BoltStore) Buckets(ctx context.Context) ([]string, error) {
	names, err := s.db.Buckets(ctx)
	return names, s.err(err)
}

// WatchBucket returns a channel that is closed after the next write to the bucket,
// by a transaction of this store, that became durable after the call, when the store is
// closed, or spuriously. stop releases it; it must be called, and may be called more than
// once.
func (s *BoltStore) WatchBucket(name string) (changed <-chan struct{}, stop func()) {
	return s.watch.Next(bucketWatch(name))
}

// bucketWatch is what the store's watch knows a bucket by: no key of a record is like it.
func bucketWatch(name string) Key { return Key{ID: name} }

// Bucket is a bucket within a transaction: keys in byte order, each with a value.
type Bucket struct {
	tx   *Tx
	name string
}

// err returns an error of the engine in the words of this package.
func (b *Bucket) err(err error) error { return b.tx.store.err(err) }

// Get returns a copy of the value of key, or nil if there is none.
func (b *Bucket) Get(key []byte) ([]byte, error) {
	value, err := b.tx.tx.Get(b.name, key)
	return value, b.err(err)
}

// Put sets the value of key: 1 to 32,768 bytes, and a value that may be empty.
func (b *Bucket) Put(key, value []byte) error { return b.err(b.tx.tx.Put(b.name, key, value)) }

// Delete removes key. It is no error if there is none.
func (b *Bucket) Delete(key []byte) error { return b.err(b.tx.tx.Delete(b.name, key)) }

// Append adds a value under the next number of the bucket, 8 bytes in big-endian
// order, counted from 1. The number is given at the commit, in the order of
// commits, so appending transactions do not get in each other's way, and the
// transaction itself does not see what it has appended. A bucket should be written
// either by Put or by Append.
func (b *Bucket) Append(value []byte) error { return b.err(b.tx.tx.Append(b.name, value)) }

// Pair is a key of a bucket and its value. Both are copies.
type Pair struct{ Key, Value []byte }

// Range yields the pairs from one key to another, both included, in the order of
// their keys; nil stands for the first and the last. What the transaction has
// written before is seen, what it writes during the loop may not be. An error ends
// the sequence.
func (b *Bucket) Range(from, to []byte) iter.Seq2[Pair, error] {
	return func(yield func(Pair, error) bool) {
		for p, err := range b.tx.tx.Range(b.name, from, to) {
			if !yield(Pair(p), b.err(err)) {
				return
			}
		}
	}
}
