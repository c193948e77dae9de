package format

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"slices"

	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/checked"
	"github.com/idembolt/idem/internal/engine/clock"
	"github.com/idembolt/idem/internal/engine/pagewalk"
	"github.com/idembolt/idem/internal/engine/sealed"
	"github.com/idembolt/idem/internal/engine/storage"
)

// The census of the file is the sum of its entries. A commit that changes few buckets updates an
// entry for each. One that changes many adds packs instead, which spares it a page for each bucket.
// Once more buckets were added in packs than the last fold has left, the whole census is folded into
// new packs. Each bucket thus costs a constant, and folding cancels what was counted in and out.

const (
	// LeastPacked is the number of changed buckets from which a commit packs them.
	LeastPacked = 64
	// tallyBytes is the length of an encoded Tally.
	tallyBytes = 16
	// bucketKeyBytes is the length of the key of one bucket.
	bucketKeyBytes = 8
	// packKeyBytes is the length of the key of a pack: its last bucket, and a number that makes it unique.
	packKeyBytes = 16
)

// keyPacked is the key of the packCounts. It sorts after all others.
var keyPacked = []byte("packed")

// packCounts are the numbers of buckets that the last fold has left, and that were added in packs since.
type packCounts struct{ folded, added int64 }

// ErrCensus is the error of a transaction that has met a corrupt part of the census. It can be repeated with RewriteCensus.
var ErrCensus = fmt.Errorf("%w: bucket %s", storage.ErrCorrupt, BucketCensus)

func corruptEntry(key []byte) error {
	return fmt.Errorf("%w: the checksum of %q does not match", ErrCensus, key)
}

// eachBucketOf calls fn for the buckets of an entry, and reports whether that is sound.
func eachBucketOf(key, stored []byte, fn func(until int64, t Tally)) bool {
	if p, ok := openPack(key, stored); ok {
		return p.each(fn)
	}
	value := storedCensus.Open(key, stored)
	if len(value) == tallyBytes && len(key) == bucketKeyBytes {
		fn(int64(binary.BigEndian.Uint64(key)), decodeTally(value))
		return true
	}
	return len(value) == tallyBytes && bytes.Equal(key, keyPacked)
}

// Apply adds the census to that of the file, and drops what has run out there.
func (c Census) Apply(tx *bolt.Tx, by *clock.Clock) error {
	return (&censusUpdate{tx: tx, by: by, change: c}).run()
}

// Verify is Apply without adding anything: it fails if an entry that Apply would read is corrupt.
func (c Census) Verify(tx *bolt.Tx, by *clock.Clock) error {
	return (&censusUpdate{tx: tx, by: by, change: c, dry: true}).run()
}

// censusUpdate is one change to the census of the file.
type censusUpdate struct {
	tx      *bolt.Tx
	by      *clock.Clock
	change  Census
	dry     bool // it only drops what has run out
	entries *checked.Bucket
}

func (u *censusUpdate) run() (err error) {
	u.entries = checked.Open(u.tx, BucketCensus)
	problem := sealed.Try(func() {
		order := slices.Sorted(maps.Keys(u.change)) // in any other order, bbolt takes quadratic time to fill a new bucket
		if len(order) < LeastPacked {
			err = u.addEach(order)
		} else {
			err = u.addPacked(order)
		}
		if err == nil {
			err = u.dropExpired()
		}
	})
	if problem != nil || errors.As(err, new(pagewalk.Problem)) {
		return fmt.Errorf("%w: %w", ErrCensus, cmp.Or(problem, err))
	}
	return err
}

// addEach updates the entry of each bucket.
func (u *censusUpdate) addEach(order []int64) error {
	for _, until := range order {
		key := binary.BigEndian.AppendUint64(nil, uint64(until))
		old, err := u.pair(key)
		if err != nil {
			return err
		}
		if u.dry || u.change[until] == (Tally{}) {
			continue
		}
		var value []byte
		if sum := u.change[until].Plus(old); sum != (Tally{}) {
			value = sealStatistic(key, sum.encode())
		}
		if err := putOrDelete(u.entries, key, value); err != nil {
			return err
		}
	}
	return nil
}

// pair returns the two numbers of an entry other than a pack, or zeroes if there is none.
func (u *censusUpdate) pair(key []byte) (Tally, error) {
	stored := u.entries.Get(key)
	if stored == nil {
		return Tally{}, nil
	}
	value := storedCensus.Open(key, stored)
	if len(value) != tallyBytes {
		return Tally{}, corruptEntry(key)
	}
	return decodeTally(value), nil
}

// addPacked adds the change as packs, or folds it into the census.
func (u *censusUpdate) addPacked(order []int64) error {
	var added packList
	for _, until := range order {
		added.add(until, u.change[until])
	}
	stored, err := u.pair(keyPacked)
	if err != nil {
		return err
	}
	counts := packCounts{folded: stored.Items, added: stored.Bytes + added.buckets}
	if counts.added > counts.folded {
		return u.fold(added.packs)
	}
	return u.put(added.packs, counts)
}

// fold replaces all entries with packs of their sum and the added packs, without what has run out.
func (u *censusUpdate) fold(added []pack) error {
	all := CensusEntries{packs: added}
	err := u.entries.ForEach(func(key, stored []byte) error {
		if !all.Add(key, stored) {
			return corruptEntry(key)
		}
		return nil
	})
	if err != nil || u.dry {
		return err
	}
	var folded packList
	isOver := overBy(u.by)
	for until, t := range all.Sum() {
		if !isOver(until) {
			folded.add(until, t)
		}
	}
	if _, err := checked.Empty(u.tx, BucketCensus); err != nil {
		return err
	}
	u.entries = checked.Open(u.tx, BucketCensus)
	u.entries.Raw.FillPercent = IndexFill
	return u.put(folded.packs, packCounts{folded: folded.buckets})
}

// put stores packs, and the counts that include them.
func (u *censusUpdate) put(packs []pack, counts packCounts) error {
	for _, p := range packs {
		key := binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, uint64(p.last)), uint64(counts.added))
		if u.entries.Get(key) != nil {
			return fmt.Errorf("%w: the entry %q does not count the pack %q", ErrCensus, keyPacked, key)
		}
		if err := u.putEntry(key, p.value()); err != nil {
			return err
		}
	}
	return u.putEntry(keyPacked, Tally{counts.folded, counts.added}.encode())
}

func (u *censusUpdate) putEntry(key, value []byte) error {
	if u.dry {
		return u.entries.VerifyPlace(key)
	}
	return u.entries.Put(key, sealStatistic(key, value))
}

// dropExpired deletes the first entries, as long as all of their buckets have run out.
func (u *censusUpdate) dropExpired() error {
	isOver := overBy(u.by)
	for key := u.entries.Seek(nil); len(key) >= bucketKeyBytes && isOver(int64(binary.BigEndian.Uint64(key))); key = u.entries.Seek(key) {
		allOver := true // a grace period can keep an earlier bucket of a pack
		if !eachBucketOf(key, u.entries.Get(key), func(until int64, _ Tally) { allOver = allOver && isOver(until) }) {
			return corruptEntry(key) // a corrupt key may only seem to have expired
		}
		if !allOver {
			return nil
		}
		if err := u.entries.Delete(key); err != nil {
			return err
		}
	}
	return nil
}

// overBy returns a function that reports whether a bucket has run out by now.
func overBy(by *clock.Clock) func(until int64) bool {
	now := by.Now()
	micros := clock.Micros(now)
	return func(until int64) bool { return until <= micros && by.Expired(clock.FromMicros(until), now) }
}

// ShortCensus is the number of stored buckets up to which every opening loads the census.
const ShortCensus = 1024

// hasLongCensus reports whether the readable beginning of the census has more than ShortCensus buckets.
func hasLongCensus(root pagewalk.Bucket) bool {
	n := 0
	_ = sealed.Try(func() { // ReadCensus meets the same problem
		root.Readable(BucketCensus).Walk(nil, func(it pagewalk.Item) bool {
			if p, ok := openPack(it.Key, it.Value); ok {
				p.each(func(int64, Tally) { n++ })
			} else {
				n++
			}
			return n <= ShortCensus
		}, func(pagewalk.Damage) bool { return false })
	})
	return n > ShortCensus
}

// eachTally calls fn for the buckets of every sound entry of the file's census, and returns what is
// wrong with the others. A bucket may occur several times, and in any order.
func eachTally(root pagewalk.Bucket, fn func(until int64, t Tally)) error {
	return storedCensus.walk(root, func(key, stored []byte) bool { return eachBucketOf(key, stored, fn) })
}

// CheckCensus returns what is wrong with the entries of the file's census.
func CheckCensus(root pagewalk.Bucket) error { return eachTally(root, func(int64, Tally) {}) }
