package resolve

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/convention/note"
)

// This file stores why an operator released a key. Releasing deletes the key's record, so the reason has a separate
// record, which no guard reads.

const retention = 30 * 24 * time.Hour

// keyOf hashes because a whole key may be too long for an id.
func keyOf(key idem.Key) idem.Key {
	return idem.Key{Scope: kind.Released, ID: fmt.Sprintf("%x", sha256.Sum256([]byte(key.String())))}
}

// KeepReleaseReason stores the reason for releasing key, replacing an earlier one. Call it after the release, which must not depend on
// free space in the store.
func KeepReleaseReason(ctx context.Context, s idem.Store, key idem.Key, reason string) error {
	now := idem.StoreNow(s)
	rec := idem.Record{
		Key: keyOf(key), State: idem.Completed, Kind: kind.Released, Attempt: 1,
		CreatedAt: now, StartedAt: now, UpdatedAt: now, ExpiresAt: now.Add(retention),
		Note: note.Signed(reason),
	}
	earlier, err := s.Create(ctx, rec)
	if errors.Is(err, idem.ErrConflict) {
		_, err = s.Swap(ctx, earlier.Version, rec)
	}
	if err != nil {
		return fmt.Errorf("the key was released, but the reason was not stored: %w", err)
	}
	return nil
}

// ReleaseReason returns why, by whom and when key was last released, or "" if there is no readable reason.
func ReleaseReason(ctx context.Context, s idem.Store, key idem.Key) string {
	rec, err := s.Get(ctx, keyOf(key))
	if err != nil {
		return ""
	}
	return rec.Note
}

// ReleaseReasons has the version of the record of each stored reason. It spares a change to many keys one
// read for each.
type ReleaseReasons map[idem.Key]uint64

// ListReleaseReasons returns the readable reasons of a store.
func ListReleaseReasons(ctx context.Context, s idem.Store) (ReleaseReasons, error) {
	reasons := ReleaseReasons{}
	for rec, err := range s.Scan(ctx, idem.Query{Prefix: kind.Released + "/", OmitValues: true}) {
		switch {
		case err != nil && rec.Key == (idem.Key{}):
			return nil, fmt.Errorf("list the reasons of released keys: %w", err)
		case err == nil && rec.BuiltinKind() == kind.Released:
			reasons[rec.Key] = rec.Version
		}
	}
	return reasons, nil
}

// Remove deletes the reason for releasing key, unless it is newer than the list.
func (r ReleaseReasons) Remove(ctx context.Context, s idem.Store, key idem.Key) error {
	if len(r) == 0 {
		return nil
	}
	own := keyOf(key)
	version, listed := r[own]
	if !listed {
		return nil
	}
	if err := s.Delete(ctx, own, version); !errors.Is(err, idem.ErrNotFound) && !errors.Is(err, idem.ErrConflict) {
		return err
	}
	return nil
}
