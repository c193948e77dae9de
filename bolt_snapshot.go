package idem

import (
	"context"
	"io"

	"github.com/idembolt/idem/internal/platform/scratch"
	"github.com/idembolt/idem/internal/transfer"
)

// Snapshot is a copy of a store at one moment: an ordinary store in one file, to be read at any pace. Close removes it.
type Snapshot struct {
	io.ReadCloser
	Size int64 // in bytes
}

// Snapshot copies the store. Everything that was acknowledged before the call is in the copy, buckets included. It is made
// and verified before Snapshot returns: ErrCorrupt if the store is corrupt. Until it is closed, it takes as much space as the
// store's file, in the same directory or, if that is full or read-only, in os.TempDir: ErrFull if neither has room.
//
// The copy has the same secret, so that repeats are recognised, but another id, and versions that go on far above those of
// the original: whoever remembers a fence of a lock accepts those of a restored copy. See docs/backup.md for what
// a restored copy does not know.
func (s *BoltStore) Snapshot(ctx context.Context) (*Snapshot, error) {
	made, err := s.db.Snapshot(ctx, scratch.Dir(ctx))
	if err != nil {
		return nil, s.err(err)
	}
	stat, err := made.Stat()
	if err != nil {
		_ = made.Close() // the first error is the one to tell
		return nil, err
	}
	return &Snapshot{ReadCloser: made, Size: stat.Size()}, nil
}

// SkipVersions makes every version that is given from now on higher than above, for records that come from another store:
// the fence of a lock must never go back. A number that no store can have reached is refused with ErrInvalidInput.
func (s *BoltStore) SkipVersions(ctx context.Context, above uint64) error {
	return s.err(s.db.SkipVersions(ctx, above))
}

// Transfer gives idemctl export and import access to buckets and lost ranges. It is not for applications: the methods of its
// result are internal.
func (s *BoltStore) Transfer() transfer.File { return s.db }
