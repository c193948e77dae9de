package batch

import (
	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/boltfile"
	"github.com/idembolt/idem/internal/engine/checked"
)

// smallBucket is the size up to which housekeeping can always write to a bucket. A queue needs a
// few counters in order to remove anything, and they cannot use up the reserve.
const smallBucket = 4 << 10

// reserveForHousekeeping decides whether bucket writes may use the reserve. Even pairs that only
// move can take more pages than they release, so they stop short of the room for outcomes. Growth
// stops earlier still, so that what was moved can be moved back.
func (b *Batch) reserveForHousekeeping(tx *bolt.Tx) error {
	var total int64
	needsRoom := false
	for _, name := range b.User.buckets() {
		bucket := checked.Open(tx, []byte(name))
		growth := b.User.growth(name, bucket)
		total += growth
		needsRoom = needsRoom || growth > 0 && !holdsAtMost(bucket, smallBucket-growth)
	}
	switch {
	case !needsRoom:
		return nil
	case total <= 0:
		return b.w.File.Allocate(tx, 0, boltfile.LeaveMost)
	default:
		return b.w.File.Allocate(tx, 2*total, boltfile.LeaveNearlyAll) // pages are half filled
	}
}

// growth returns by how many bytes one transaction changes a bucket, which is nil if it is new.
func (u *BucketWrites) growth(name string, bucket *checked.Bucket) (bytes int64) {
	for _, w := range u.List {
		if w.Bucket != name {
			continue
		}
		if w.Value != nil {
			bytes += int64(len(w.Key) + len(w.Value))
		}
		if bucket == nil || w.Key == nil {
			continue
		}
		if old := bucket.Get(w.Key); old != nil {
			bytes -= int64(len(w.Key) + len(old))
		}
	}
	return bytes
}

// holdsAtMost reports whether the pairs of a bucket, which may be nil, fit into so many bytes.
func holdsAtMost(bucket *checked.Bucket, bytes int64) bool {
	if bucket == nil {
		return bytes >= 0
	}
	pairs := bucket.Committed.Cursor(nil)
	for bytes >= 0 {
		pair, err := pairs.Next()
		if err != nil {
			return false // a write that needs the corrupt page reports it
		}
		if pair.Key == nil {
			return true
		}
		bytes -= int64(len(pair.Key) + len(pair.Value))
	}
	return false
}
