package engine

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"math"
	"sync"
	"time"

	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/boltfile"
	"github.com/idembolt/idem/internal/engine/checked"
	"github.com/idembolt/idem/internal/engine/clock"
	"github.com/idembolt/idem/internal/engine/item"
	"github.com/idembolt/idem/internal/engine/pagewalk"
	"github.com/idembolt/idem/internal/engine/run"
	"github.com/idembolt/idem/internal/engine/storage"
)

// A census knows how many items there are and what they take, without looking at them, and wherever they are: a batch has looked up
// what it replaces, so it knows what it adds. What runs out is taken off as its time comes, however much later its space is reused.
// The file has a census of all it holds, and each segment of the log one of what it changes in that.
//
// Items that run out within the same minute share a bucket, within the same second if that is soon. So one that has gone may count for
// that much longer.

// tally is a number of items and what they take.
type tally struct{ items, bytes int64 }

func (t tally) plus(other tally) tally { return tally{t.items + other.items, t.bytes + other.bytes} }

// census is a tally per bucket, by when the last of its items has run out, in microseconds.
type census map[int64]tally

// bucketOf returns the bucket of something that runs out at a time. What was counted into that of its minute, and is counted out of
// that of its second, is missing from neither but for the rest of the minute.
func bucketOf(expires int64, now time.Time) int64 {
	width := time.Minute.Microseconds()
	if expires-clock.Micros(now) < 10*width {
		width = time.Second.Microseconds()
	}
	return (expires + width - 1) / width * width
}

func (c census) add(until int64, t tally) {
	if t = c[until].plus(t); t == (tally{}) {
		delete(c, until)
	} else {
		c[until] = t
	}
}

func (c census) addAll(other census) {
	for until, t := range other {
		c.add(until, t)
	}
}

// enter counts a new value in.
func (c census) enter(value []byte, now time.Time) {
	c.add(bucketOf(item.Expires(value), now), tally{1, int64(len(value))})
}

// leave counts a value out that the batch replaces.
func (b *batch) leave(value []byte) { b.db.leave(b.census, value, b.now) }

// leave counts a value out of a census, unless its bucket is over.
func (db *DB) leave(c census, value []byte, now time.Time) {
	if until := bucketOf(item.Expires(value), now); !db.clock.Expired(clock.FromMicros(until), now) {
		c.add(until, tally{-1, -int64(len(value))})
	}
}

// sharedCensus is a census that several goroutines use.
type sharedCensus struct {
	mu   sync.Mutex
	all  census
	sum  tally
	next int64 // until when nothing runs out, or earlier
}

func (s *sharedCensus) addAll(other census) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.all) == 0 {
		s.all, s.next = make(census), math.MaxInt64
	}
	for until, t := range other {
		s.all.add(until, t)
		s.sum, s.next = s.sum.plus(t), min(s.next, until)
	}
}

func (s *sharedCensus) copy() census {
	s.mu.Lock()
	defer s.mu.Unlock()
	c := make(census, len(s.all))
	c.addAll(s.all)
	return c
}

// alive returns what has not run out. It forgets the rest.
func (s *sharedCensus) alive(by *clock.Clock) tally {
	now := by.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.all) == 0 || clock.Micros(now) < s.next {
		return s.sum
	}
	s.next = math.MaxInt64
	for until, t := range s.all {
		switch {
		case by.Expired(clock.FromMicros(until), now):
			delete(s.all, until)
			s.sum = s.sum.plus(tally{-t.items, -t.bytes})
		case until <= clock.Micros(now): // it stays for the grace
			s.next = min(s.next, clock.Micros(by.GraceUntil()))
		default:
			s.next = min(s.next, until)
		}
	}
	return s.sum
}

// encode returns the stored form: 2 bytes number of buckets, then 8 bytes each of until, items and bytes.
func (c census) encode() []byte {
	b := binary.BigEndian.AppendUint16(make([]byte, 0, 2+24*len(c)), uint16(len(c)))
	for until, t := range c {
		b = append(binary.BigEndian.AppendUint64(b, uint64(until)), t.encode()...)
	}
	return b
}

func (t tally) encode() []byte {
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(make([]byte, 0, 16), uint64(t.items)), uint64(t.bytes))
}

func decodeTally(b []byte) tally {
	return tally{int64(binary.BigEndian.Uint64(b)), int64(binary.BigEndian.Uint64(b[8:]))}
}

// decodeCensus returns what is behind it too.
func decodeCensus(b []byte) (c census, rest []byte, err error) {
	if len(b) < 2 || len(b)-2 < 24*int(binary.BigEndian.Uint16(b)) {
		return nil, nil, fmt.Errorf("%w: the census of a batch", storage.ErrCorrupt)
	}
	n := int(binary.BigEndian.Uint16(b))
	c = make(census, n)
	for b = b[2:]; n > 0; n-- {
		c.add(int64(binary.BigEndian.Uint64(b)), decodeTally(b[8:]))
		b = b[24:]
	}
	return c, b, nil
}

// apply adds the census to that of the file, and drops what has run out there.
func (c census) apply(tx *bolt.Tx, by *clock.Clock) error {
	buckets := checked.Open(tx, bucketCensus)
	for until, t := range c {
		key := binary.BigEndian.AppendUint64(nil, uint64(until))
		stored := buckets.Get(key)
		if old := storedCensus.open(key, stored); len(old) == 16 {
			t = t.plus(decodeTally(old))
		} else if stored != nil {
			continue // it stays corrupt, so that the next opening counts again
		}
		var value []byte
		if t != (tally{}) {
			value = sealStatistic(key, t.encode())
		}
		if err := putOrDelete(buckets, key, value); err != nil {
			return err
		}
	}
	now := by.Now()
	cursor := buckets.Cursor()
	for key, _ := cursor.First(); len(key) == 8 && by.Expired(clock.FromMicros(int64(binary.BigEndian.Uint64(key))), now); key, _ = cursor.First() {
		if err := buckets.Delete(key); err != nil {
			return err
		}
	}
	return nil
}

// readCensus returns the census of the file. If that is corrupt it counts the items, and also returns the problem.
func readCensus(root pagewalk.Bucket, runs run.Set, now time.Time) (c census, problem error) {
	c = make(census)
	var malformed error
	problem = storedCensus.each(root, func(key, value []byte) {
		if len(key) != 8 || len(value) != 16 {
			malformed = fmt.Errorf("bucket %s: %.40q is malformed", bucketCensus, key)
			return
		}
		c.add(int64(binary.BigEndian.Uint64(key)), decodeTally(value))
	})
	if problem = cmp.Or(problem, malformed); problem == nil {
		return c, nil
	}
	counted := make(census)
	err := boltfile.Guard(func() error {
		m := (&levels{runs: runs}).merge(root, nil, nil, nil)
		for key, value := m.Next(); key != nil; key, value = m.Next() {
			if len(value) > item.HeadBytes {
				counted.enter(value, now)
			}
		}
		return m.Err()
	})
	if err != nil {
		// Lost ranges last until the end of the census, so one byte stands for the items whose expiry nothing records.
		c.add(bucketOf(clock.Micros(now.Add(unknownRetention)), now), tally{bytes: 1})
		return c, problem // the readable part is the best estimate
	}
	return counted, problem
}

// censusOfIndex takes the census of a format 1 file from the expiry index, with the average size for all.
func censusOfIndex(root pagewalk.Bucket, s state) (census, error) {
	c, size := make(census), s.bytes/max(1, s.items)
	index, err := readTree(root, nil).bucket(bucketExpiry)
	if err != nil {
		return nil, err
	}
	return c, index.ForEach(func(entry, _ []byte) error {
		if len(entry) >= 8 {
			c.add(bucketOf(int64(binary.BigEndian.Uint64(entry)), s.time.Now), tally{1, size})
		}
		return nil
	})
}
