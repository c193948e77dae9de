package checked

import (
	"errors"
	"slices"

	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/pagewalk"
)

// Discard removes a nested bucket even if it is corrupt, and reports whether it was sound, so that
// its pages are freed. first and owns, as in pagewalk.Bucket, keep it from freeing the pages of
// another bucket.
func (b *Bucket) Discard(name, first []byte, owns pagewalk.Owner) (freed bool, err error) {
	if !b.isSound(name, first, owns) {
		return false, b.abandon(name)
	}
	if err := b.verified.Around(b.Committed, name); err != nil {
		return false, err
	}
	return true, b.Raw.DeleteBucket(name)
}

func (b *Bucket) isSound(name, first []byte, owns pagewalk.Owner) bool {
	defer func() { _ = recover() }() // an unreadable sector faults
	nested, err := b.Committed.Bucket(name)
	nested.First, nested.Owns = first, owns
	return err == nil && nested.Verify() == nil
}

// abandon removes a nested bucket without reading its pages, which stay allocated; see boltfile.File.FreeLeaked. DeleteBucket
// would walk them. MoveBucket does not, so abandon moves the bucket into one that the transaction has already deleted.
func (b *Bucket) abandon(name []byte) error {
	if err := b.verified.Around(b.Committed, name); err != nil || b.Raw.Bucket(name) == nil {
		return err
	}
	sinkName, outerName := slices.Concat(name, []byte{0}), slices.Concat(name, []byte{0, 0}) // both belong in the verified leaf
	sink, sinkErr := b.Raw.CreateBucket(sinkName)
	outer, err := b.Raw.CreateBucket(outerName)
	if err = errors.Join(sinkErr, err); err != nil {
		return err
	}
	// Deleting sink directly would leave its handle unusable.
	if err := errors.Join(b.Raw.MoveBucket(sinkName, outer), b.Raw.DeleteBucket(outerName)); err != nil {
		return err
	}
	return b.Raw.MoveBucket(name, sink)
}

// Replace abandons a top-level bucket and returns an empty one in its place.
func Replace(tx *bolt.Tx, name []byte) (*bolt.Bucket, error) {
	if err := Top(tx).abandon(name); err != nil {
		return nil, err
	}
	return tx.CreateBucket(name)
}
