package format

import (
	"encoding/binary"
	"fmt"
	"time"

	"github.com/idembolt/idem/internal/engine/boltfile"
	"github.com/idembolt/idem/internal/engine/clock"
	"github.com/idembolt/idem/internal/engine/item"
	"github.com/idembolt/idem/internal/engine/pagewalk"
	"github.com/idembolt/idem/internal/engine/run"
	"github.com/idembolt/idem/internal/engine/storage"
)

// UnknownRetention is how long a loss lasts if nothing bounds its expiry: the longest retention of any key.
const UnknownRetention = 5 * 366 * 24 * time.Hour

// Tally is a number of items and what they take.
type Tally struct{ Items, Bytes int64 }

// Plus returns the sum.
func (t Tally) Plus(other Tally) Tally { return Tally{t.Items + other.Items, t.Bytes + other.Bytes} }

// Census is a tally per bucket, by when the last of its items has run out, in microseconds.
//
// A census knows how many items there are and what they take, without looking at them, and wherever they are: a batch has looked up
// what it replaces, so it knows what it adds. What runs out is taken off as its time comes, however much later its space is reused.
// The file has a census of all it holds, and each segment of the log one of what it changes in that.
//
// Items that run out within the same minute share a bucket, within the same second if that is soon. So one that has gone may count for
// that much longer.
type Census map[int64]Tally

// BucketOf returns the bucket of something that runs out at a time. What was counted into that of its minute, and is counted out of
// that of its second, is missing from neither but for the rest of the minute.
func BucketOf(expires int64, now time.Time) int64 {
	width := time.Minute.Microseconds()
	if expires-clock.Micros(now) < 10*width {
		width = time.Second.Microseconds()
	}
	return (expires + width - 1) / width * width
}

func (c Census) add(until int64, t Tally) {
	if t = c[until].Plus(t); t == (Tally{}) {
		delete(c, until)
	} else {
		c[until] = t
	}
}

// AddAll adds another census.
func (c Census) AddAll(other Census) {
	for until, t := range other {
		c.add(until, t)
	}
}

// Alive returns the sum of the buckets that have not run out.
func (c Census) Alive(by *clock.Clock) (sum Tally) {
	isOver := overBy(by)
	for until, t := range c {
		if !isOver(until) {
			sum = sum.Plus(t)
		}
	}
	return sum
}

// Enter counts a new value in.
func (c Census) Enter(value []byte, now time.Time) {
	c.add(BucketOf(item.Expires(value), now), Tally{1, int64(len(value))})
}

// Leave counts a value out of a census, unless its bucket is over.
func (c Census) Leave(by *clock.Clock, value []byte, now time.Time) {
	if until := BucketOf(item.Expires(value), now); !by.Expired(clock.FromMicros(until), now) {
		c.add(until, Tally{-1, -int64(len(value))})
	}
}

// encode returns the stored form: 2 bytes number of buckets, then 8 bytes each of until, items and bytes.
func (c Census) encode() []byte {
	b := binary.BigEndian.AppendUint16(make([]byte, 0, 2+24*len(c)), uint16(len(c)))
	for until, t := range c {
		b = append(binary.BigEndian.AppendUint64(b, uint64(until)), t.encode()...)
	}
	return b
}

func (t Tally) encode() []byte {
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(make([]byte, 0, 16), uint64(t.Items)), uint64(t.Bytes))
}

func decodeTally(b []byte) Tally {
	return Tally{int64(binary.BigEndian.Uint64(b)), int64(binary.BigEndian.Uint64(b[8:]))}
}

// decodeCensus returns what is behind it too.
func decodeCensus(b []byte) (c Census, rest []byte, err error) {
	if len(b) < 2 || len(b)-2 < 24*int(binary.BigEndian.Uint16(b)) {
		return nil, nil, fmt.Errorf("%w: the census of a batch", storage.ErrCorrupt)
	}
	n := int(binary.BigEndian.Uint16(b))
	c = make(Census, n)
	for b = b[2:]; n > 0; n-- {
		c.add(int64(binary.BigEndian.Uint64(b)), decodeTally(b[8:]))
		b = b[24:]
	}
	return c, b, nil
}

// SumCensus returns the sum of the unexpired entries of ReadCensus. It does not load a sound census into memory.
func SumCensus(root pagewalk.Bucket, runs run.Set, by *clock.Clock) (sum Tally, problem error) {
	isOver := overBy(by)
	add := func(until int64, t Tally) {
		if !isOver(until) {
			sum = sum.Plus(t)
		}
	}
	now := by.Now()
	err := storedCensus.walk(root, func(key, stored []byte) bool {
		if p, ok := openPack(key, stored); ok && p.first() > clock.Micros(now) {
			sum = sum.Plus(p.total)
			return true
		}
		return eachBucketOf(key, stored, add)
	})
	if err == nil {
		return sum, nil
	}
	counted, problem := ReadCensus(root, runs, now)
	return counted.Alive(by), problem
}

// ReadCensus returns the census of the file. If that is corrupt it counts the items, and also returns the problem.
func ReadCensus(root pagewalk.Bucket, runs run.Set, now time.Time) (c Census, problem error) {
	c = make(Census)
	problem = eachTally(root, c.add)
	if problem == nil {
		return c, nil
	}
	counted := make(Census)
	err := boltfile.Guard(func() error {
		m := run.NewMerge(ReadTree(root, runs).Sources(nil)...)
		for key, value := m.Next(); key != nil; key, value = m.Next() {
			if len(value) > item.HeadBytes {
				counted.Enter(value, now)
			}
		}
		return m.Err()
	})
	if err != nil {
		// Lost ranges last until the end of the census, so one byte stands for the items whose expiry nothing records.
		c.add(BucketOf(clock.Micros(now.Add(UnknownRetention)), now), Tally{Bytes: 1})
		return c, problem // the readable part is the best estimate
	}
	return counted, problem
}

// censusOfIndex takes the census of a format 1 file from the expiry index, with the average size for all.
func censusOfIndex(root pagewalk.Bucket, s State) (Census, error) {
	c, size := make(Census), s.Bytes/max(1, s.Items)
	index, err := ReadTree(root, nil).Bucket(BucketExpiry)
	if err != nil {
		return nil, err
	}
	return c, index.ForEach(func(entry, _ []byte) error {
		if len(entry) >= 8 {
			c.add(BucketOf(int64(binary.BigEndian.Uint64(entry)), s.Time.Now), Tally{1, size})
		}
		return nil
	})
}
