package txn

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"hash"
	"iter"

	"github.com/idembolt/idem/internal/engine/batch"
	"github.com/idembolt/idem/internal/engine/boltfile"
	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/overlay"
	"github.com/idembolt/idem/internal/engine/pagewalk"
	"github.com/idembolt/idem/internal/engine/storage"
)

// ErrAgain makes a transaction run again: something it has read was changed. Its function may return it.
var ErrAgain = errors.New("what the transaction has read was changed")

// txRead is an interval of a bucket that a transaction has read, from one key to
// another, both included, and what was there.
type txRead struct {
	bucket   string
	from, to []byte // nil: from the first, to the last
	sum      [sha256.Size]byte
}

// scan hashes the interval as it is now, and hands it to each.
func (r *txRead) scan(root pagewalk.Bucket, each func(key, value []byte)) (sum [sha256.Size]byte, err error) {
	h := newPairHash()
	err = pairs(root, r.bucket, r.from, r.to, func(key, value []byte) bool {
		root.WillRead(value)
		h.add(key, value)
		each(key, value)
		return true
	})
	return h.sum(), err
}

// pairs visits the pairs of a bucket from one key to another until visit returns false. It skips nested buckets, which no Tx makes.
func pairs(root pagewalk.Bucket, bucket string, from, to []byte, visit func(key, value []byte) bool) error {
	b, err := root.Bucket([]byte(bucket))
	for c := b.Cursor(from); err == nil; {
		var it pagewalk.Item
		if it, err = c.Next(); err == nil && (it.Key == nil || to != nil && bytes.Compare(it.Key, to) > 0 || !it.Nested && !visit(it.Key, it.Value)) {
			return nil
		}
	}
	return corrupt(err)
}

func corrupt(page error) error { return fmt.Errorf("%w: %w", storage.ErrCorrupt, page) }

// look runs fn on a durable state of the file. The caller holds mu.
func (tx *Tx) look(fn func(pagewalk.Bucket) error) error {
	if tx.root.Exists() {
		return tx.m.r.Health.ReadError(boltfile.Guard(func() error { return fn(tx.root) }))
	}
	tx.views++
	return tx.m.look(context.Background(), fn)
}

// look runs fn on a durable state of the callers' buckets.
func (m *Manager) look(ctx context.Context, fn func(pagewalk.Bucket) error) error {
	if err := m.r.Health.Enter(ctx); err != nil {
		return err
	}
	defer m.r.Health.Leave()
	return m.r.Health.ReadError(m.r.ReadBuckets(fn))
}

// Buckets returns the names of the callers' buckets, in order.
func (m *Manager) Buckets(ctx context.Context) (names []string, err error) {
	err = m.look(ctx, func(root pagewalk.Bucket) error {
		names = nil
		return root.ForEach(func(name, _ []byte) error {
			if !bytes.HasPrefix(name, []byte(format.ReservedPrefix)) {
				names = append(names, string(name))
			}
			return nil
		})
	})
	return names, err
}

// noteRead remembers what was read, to be checked at the commit.
func (tx *Tx) noteRead(r txRead) error {
	if tx.root.Exists() || tx.ended {
		return nil
	}
	tx.reads = append(tx.reads, r)
	return tx.grow(&tx.read, len(r.from)+len(r.to)+sha256.Size)
}

func (tx *Tx) readsOnly() bool { return len(tx.buckets)+len(tx.sets) == 0 && tx.last == nil }

// stillTrue returns ErrAgain unless everything that was read was so at one time.
func (tx *Tx) stillTrue(ctx context.Context) error {
	if tx.views+len(tx.items) < 2 {
		return nil
	}
	if len(tx.items) > 0 { // only who writes sees items and buckets of one moment
		return tx.m.write(ctx, 0, tx.verify)
	}
	return tx.m.look(ctx, func(root pagewalk.Bucket) error { return tx.validate(root, &batch.BucketWrites{}) })
}

// earlyCheck is the number of pairs from which reads are checked before the commit
// too.
const earlyCheck = 128

// checkEarly checks what was read in the caller's own time. Who commits for all
// then has only that left to check again which was written in between.
func (tx *Tx) checkEarly(ctx context.Context) error {
	if tx.seen < earlyCheck {
		return nil
	}
	began := tx.m.txs.began()
	if err := tx.m.look(ctx, func(root pagewalk.Bucket) error { return tx.validate(root, &batch.BucketWrites{}) }); err != nil {
		return err
	}
	tx.began = began
	return nil
}

// validate returns ErrAgain if an interval that was read is different now, in
// the file or because of what is staged over it.
func (tx *Tx) validate(root pagewalk.Bucket, over *batch.BucketWrites) error {
	for _, r := range tx.reads {
		if over.Touch(r.bucket, r.from, r.to) {
			return ErrAgain
		}
		if tx.m.txs.untouched(r.bucket, tx.began) {
			continue
		}
		if sum, err := r.scan(root, func([]byte, []byte) {}); err != nil || sum != r.sum {
			return cmp.Or(err, ErrAgain)
		}
	}
	return nil
}

// Pair is a key of a bucket and its value. Both are copies.
type Pair struct{ Key, Value []byte }

// rangePage and rangeBytes bound what is read, and copied, at a time.
const (
	rangePage  = 256
	rangeBytes = 1 << 20
)

// Range yields the pairs from one key to another, both included, in the order of
// their keys; nil stands for the first and the last. What the transaction has
// written before is seen, what it writes during the loop may not be. An error ends
// the sequence.
func (tx *Tx) Range(bucket string, from, to []byte) iter.Seq2[Pair, error] {
	return func(yield func(Pair, error) bool) {
		s, err := tx.beginRange(bucket, from, to)
		if err != nil {
			yield(Pair{}, err)
			return
		}
		defer tx.endRange(s)
		s.merge(tx.filePairs(bucket, s.read.from, s.read.to), yield)
	}
}

// rangeScan is a loop over a Range.
type rangeScan struct {
	start  string
	own    overlay.View // the transaction's writes before the loop
	next   Pair         // the first of their puts that was not shown; not a copy
	read   txRead
	hash   *pairHash
	resume []byte // see bucketWrites.resume; nil if it has not advanced
}

func (tx *Tx) beginRange(bucket string, from, to []byte) (*rangeScan, error) {
	tx.mu.Lock()
	defer tx.mu.Unlock()
	if err := tx.check(bucket, []byte{0}, false); err != nil {
		return nil, err
	}
	tx.open++
	s := &rangeScan{start: string(from), hash: newPairHash()}
	s.read = txRead{bucket: bucket, from: bytes.Clone(from), to: bytes.Clone(to)}
	if w := tx.buckets[bucket]; w != nil {
		s.own = w.ordered()
		s.next.Key, s.next.Value = s.own.FirstPut(from, to)
		if resume := w.resume[s.start]; resume != nil {
			s.read.from = resume
		}
	}
	return s, nil
}

func (tx *Tx) endRange(s *rangeScan) {
	s.read.sum = s.hash.sum()
	tx.mu.Lock()
	defer tx.mu.Unlock()
	tx.open--
	_ = tx.noteRead(s.read) // it keeps the transaction from committing
	if s.resume != nil {
		tx.buckets[s.read.bucket].resume[s.start] = s.resume
	}
}

// merge yields the transaction's puts and the stored pairs that it has not written, in order.
func (s *rangeScan) merge(stored iter.Seq2[Pair, error], yield func(Pair, error) bool) {
	allReplaced := true
	for p, err := range stored {
		if err != nil {
			yield(Pair{}, err)
			return
		}
		if !s.showOwn(p.Key, yield) {
			return
		}
		s.hash.add(p.Key, p.Value)
		_, replaced := s.own.Get(p.Key)
		if allReplaced = allReplaced && replaced; allReplaced {
			s.resume = successor(p.Key)
		}
		if !replaced && !s.show(p, yield) {
			return
		}
	}
	s.showOwn(nil, yield)
}

// showOwn yields the transaction's puts before a key, or all that remain if it is nil. It reports
// whether the loop continues.
func (s *rangeScan) showOwn(before []byte, yield func(Pair, error) bool) bool {
	for s.next.Key != nil && (before == nil || bytes.Compare(s.next.Key, before) < 0) {
		if !s.show(Pair{bytes.Clone(s.next.Key), bytes.Clone(s.next.Value)}, yield) {
			return false
		}
		s.next.Key, s.next.Value = s.own.FirstPut(successor(s.next.Key), s.read.to)
	}
	return true
}

func (s *rangeScan) show(p Pair, yield func(Pair, error) bool) bool {
	key := bytes.Clone(p.Key) // the loop may change its copy
	if yield(p, nil) {
		return true
	}
	s.read.to = key // no more than this was seen
	return false
}

// successor returns the smallest key above key.
func successor(key []byte) []byte { return append(bytes.Clone(key), 0) }

// filePairs reads page after page.
func (tx *Tx) filePairs(bucket string, from, to []byte) iter.Seq2[Pair, error] {
	return func(yield func(Pair, error) bool) {
		for next, more := bytes.Clone(from), true; more; {
			page, all, err := tx.filePage(bucket, next, to)
			if err != nil {
				yield(Pair{}, err)
				return
			}
			if more = !all; more {
				next = successor(page[len(page)-1].Key)
			}
			for _, p := range page {
				if !yield(p, nil) {
					return
				}
			}
		}
	}
}

// filePage reads pairs until one of the bounds is reached; all says that it was not.
func (tx *Tx) filePage(bucket string, from, to []byte) (page []Pair, all bool, err error) {
	tx.mu.Lock()
	defer tx.mu.Unlock()
	if err := tx.use(false); err != nil {
		return nil, false, err
	}
	err = tx.look(func(root pagewalk.Bucket) error {
		page, all = nil, true
		size := 0
		return pairs(root, bucket, from, to, func(k, v []byte) bool {
			if all = len(page) < rangePage && size < rangeBytes; all {
				root.WillRead(v)
				page, size = append(page, Pair{bytes.Clone(k), append([]byte{}, v...)}), size+len(v)
			}
			return all
		})
	})
	if err != nil {
		return nil, false, tx.fail(fmt.Errorf("read bucket %q: %w", bucket, err))
	}
	tx.seen += len(page)
	return page, all, nil
}

// pairHash hashes keys and values so that no two sequences of them look alike.
type pairHash struct{ h hash.Hash }

func newPairHash() *pairHash { return &pairHash{sha256.New()} }

func (p *pairHash) add(key, value []byte) {
	var sizes [16]byte
	binary.BigEndian.PutUint64(sizes[:], uint64(len(key)))
	binary.BigEndian.PutUint64(sizes[8:], uint64(len(value)))
	for _, b := range [][]byte{sizes[:], key, value} {
		_, _ = p.h.Write(b) // a hash does not fail
	}
}

func (p *pairHash) sum() (sum [sha256.Size]byte) {
	p.h.Sum(sum[:0])
	return sum
}
