package format

import (
	"errors"
	"fmt"

	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/checked"
	"github.com/idembolt/idem/internal/engine/pagewalk"
	"github.com/idembolt/idem/internal/engine/run"
	"github.com/idembolt/idem/internal/engine/sealed"
)

// Statistics is a bucket that no record depends on. A corrupt value in it reads as absent.
type Statistics struct {
	name []byte
	// isPlain recognizes a value of file format 1 or 2. It gets a checksum when it is next written: converting all at once
	// could need more space than the disk has.
	isPlain func(stored []byte) bool
}

// The buckets of statistics.
var (
	storedCensus = Statistics{BucketCensus, func(b []byte) bool { return len(b) == 16 }}
	StoredNotes  = Statistics{BucketCounts, func(b []byte) bool { return len(b) == 32 }}
	StoredHours  = Statistics{BucketHours, func(b []byte) bool { return len(b) > 0 && (b[0] == 1 || b[0] == '{') }}
)

// openNotes returns the notes for writing, or nil if the bucket is missing.
func openNotes(tx *bolt.Tx) *checked.Bucket {
	b := checked.Open(tx, BucketCounts)
	if b != nil {
		b.Committed.Owns = run.NotesOwn
	}
	return b
}

// SealedMark starts a value that has a checksum. It differs in several bits from the first byte of a plain hour.
const SealedMark = 0xc6

func sealStatistic(key, value []byte) []byte {
	return sealed.Seal(key, append([]byte{SealedMark}, value...))
}

// openStatistic returns the value that sealStatistic was given, or nil.
func openStatistic(key, stored []byte) []byte {
	if value, _ := sealed.Open(key, stored); len(value) > 0 && value[0] == SealedMark {
		return value[1:]
	}
	return nil
}

// Open returns nil for a value that is absent or corrupt.
func (s Statistics) Open(key, stored []byte) []byte {
	if value := openStatistic(key, stored); value != nil {
		return value
	}
	if s.isPlain(stored) {
		return stored
	}
	return nil
}

// Each calls fn for every sound committed value, and returns the last problem that it has skipped.
func (s Statistics) Each(root pagewalk.Bucket, fn func(key, value []byte)) error {
	return s.walk(root, func(key, stored []byte) bool {
		value := s.Open(key, stored)
		if value != nil {
			fn(key, value)
		}
		return value != nil
	})
}

// walk is sealed.Walk for a bucket that must exist.
func (s Statistics) walk(root pagewalk.Bucket, accept func(key, stored []byte) bool) error {
	if s.isMissing(root) {
		return fmt.Errorf("bucket %s is missing", s.name)
	}
	return sealed.Walk(root, s.name, accept)
}

// Check returns what is wrong with the bucket.
func (s Statistics) Check(root pagewalk.Bucket) error { return s.Each(root, func(_, _ []byte) {}) }

// Repair rebuilds a corrupt bucket from its sound committed values.
func (s Statistics) Repair(tx *bolt.Tx) error {
	if sound := s.Check(checked.Root(tx)) == nil; sound {
		return nil
	}
	b, err := checked.Replace(tx, s.name) // some of its pages may be another bucket's
	if err != nil {
		return err
	}
	b.FillPercent = IndexFill
	_ = s.Each(checked.Root(tx), func(key, value []byte) { err = errors.Join(err, b.Put(key, sealStatistic(key, value))) })
	return err
}

// isMissing reports whether the file evidently has no such bucket.
func (s Statistics) isMissing(root pagewalk.Bucket) bool {
	b, err := root.Bucket(s.name)
	return err == nil && !b.Exists()
}
