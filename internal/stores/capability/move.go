package capability

import (
	"context"
	"strings"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/naming"
)

// The notes of idem.BoltInfo about a migration.
const (
	// Copying concerns a service that has both stores.
	Copying = "A migration is copying the records to another store. Listing or counting them waits until they are copied"
	// MovedAway concerns the old store alone.
	MovedAway = "A migration has moved this store's keys to another store, or is moving them. Look for them there"
)

// LeavingPhase returns how far the records of a store have moved away, as a phase of package naming, or "" if that is unknown.
func LeavingPhase(ctx context.Context, s idem.Store) string {
	rec, _ := s.Get(ctx, idem.Key{Scope: naming.MigrationScope, ID: naming.LeavingID}) // the caller's own reads report an error
	phase, _, _ := strings.Cut(string(rec.Value), " ")
	return phase
}

// HasMoved reports whether another store decides about the keys of s.
func HasMoved(ctx context.Context, s idem.Store) bool {
	phase := LeavingPhase(ctx, s)
	return phase == naming.PhaseMoving || phase == naming.PhaseMoved
}
