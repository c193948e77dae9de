// Package released stores why an operator released a key. Releasing deletes the key's record, so the reason has a separate
// record, which no guard reads.
package released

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

const retention = 30 * 24 * time.Hour

// keyOf hashes because a whole key may be too long for an id.
func keyOf(key idem.Key) idem.Key {
	return idem.Key{Scope: kind.Released, ID: fmt.Sprintf("%x", sha256.Sum256([]byte(key.String())))}
}

// Keep stores the reason for releasing key, replacing an earlier one. Call it after the release, which must not depend on
// free space in the store.
func Keep(ctx context.Context, s idem.Store, key idem.Key, reason string) error {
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

// Reason returns why, by whom and when key was last released, or "" if there is no readable reason.
func Reason(ctx context.Context, s idem.Store, key idem.Key) string {
	rec, err := s.Get(ctx, keyOf(key))
	if err != nil {
		return ""
	}
	return rec.Note
}
