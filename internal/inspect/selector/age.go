package selector

import (
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/inspect/shown"
)

// changedAfter reports whether a record has changed after the cutoff. A running attempt counts
// from its start, because it keeps renewing its lease.
func changedAfter(rec *idem.Record, state string, cutoff time.Time) bool {
	running := shown.State(state) == shown.Processing
	return rec.CreatedAt.After(cutoff) || rec.StartedAt.After(cutoff) || !running && rec.UpdatedAt.After(cutoff)
}

// failingBy reports whether a key is failing, and already was at the cutoff.
func failingBy(rec *idem.Record, cutoff time.Time) bool {
	since := shown.FailingSince(rec)
	return !since.IsZero() && !since.After(cutoff)
}
