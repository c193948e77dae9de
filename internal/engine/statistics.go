package engine

import (
	"errors"
	"fmt"

	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/checked"
	"github.com/idembolt/idem/internal/engine/pagewalk"
	"github.com/idembolt/idem/internal/engine/run"
	"github.com/idembolt/idem/internal/engine/sealed"
)

// statistics is a bucket that no record depends on. A corrupt value in it reads as absent.
type statistics struct {
	name []byte
	// isPlain recognizes a value of file format 1 or 2. It gets a checksum when it is next written: converting all at once
	// could need more space than the disk has.
	isPlain func(stored []byte) bool
}

var (
	storedCensus = statistics{bucketCensus, func(b []byte) bool { return len(b) == 16 }}
	storedNotes  = statistics{bucketCounts, func(b []byte) bool { return len(b) == 32 }}
	storedHours  = statistics{bucketHours, func(b []byte) bool { return len(b) > 0 && (b[0] == 1 || b[0] == '{') }}
)

// openNotes returns the notes for writing, or nil if the bucket is missing.
func openNotes(tx *bolt.Tx) *checked.Bucket {
	b := checked.Open(tx, bucketCounts)
	if b != nil {
		b.Committed.Owns = run.NotesOwn
	}
	return b
}

// sealedMark starts a value that has a checksum. It differs in several bits from the first byte of a plain hour.
const sealedMark = 0xc6

func sealStatistic(key, value []byte) []byte {
	return sealed.Seal(key, append([]byte{sealedMark}, value...))
}

// open returns nil for a value that is absent or corrupt.
func (s statistics) open(key, stored []byte) []byte {
	if value, _ := sealed.Open(key, stored); len(value) > 0 && value[0] == sealedMark {
		return value[1:]
	}
	if s.isPlain(stored) {
		return stored
	}
	return nil
}

// each calls fn for every sound committed value, and returns the last problem that it has skipped.
func (s statistics) each(root pagewalk.Bucket, fn func(key, value []byte)) error {
	if s.isMissing(root) {
		return fmt.Errorf("bucket %s is missing", s.name)
	}
	return sealed.Walk(root, s.name, func(key, stored []byte) bool {
		value := s.open(key, stored)
		if value != nil {
			fn(key, value)
		}
		return value != nil
	})
}

func (s statistics) check(root pagewalk.Bucket) error { return s.each(root, func(_, _ []byte) {}) }

// repair rebuilds a corrupt bucket from its sound committed values.
func (s statistics) repair(tx *bolt.Tx) error {
	if sound := s.check(checked.Root(tx)) == nil; sound {
		return nil
	}
	b, err := checked.Replace(tx, s.name) // some of its pages may be another bucket's
	if err != nil {
		return err
	}
	b.FillPercent = indexFill
	_ = s.each(checked.Root(tx), func(key, value []byte) { err = errors.Join(err, b.Put(key, sealStatistic(key, value))) })
	return err
}

// isMissing reports whether the file evidently has no such bucket.
func (s statistics) isMissing(root pagewalk.Bucket) bool {
	b, err := root.Bucket(s.name)
	return err == nil && !b.Exists()
}
