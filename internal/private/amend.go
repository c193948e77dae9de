package private

import (
	"context"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/private/rules"
)

// Amend edits a stored record, which must have been read with its value. It calls change with a copy, and stores that if change
// returns true. After a conflict it repeats this with the current record. It leaves a running attempt alone, never shortens a
// record or its grace period, and extends the chunks of a large value first, so that no record outlives its result.
// Under rules.RecordOnly, it leaves the chunks alone.
//
// Amend returns the record as it is now, with version 0 if it has expired or was removed.
func Amend(ctx context.Context, s idem.Store, rec idem.Record, change func(*idem.Record) bool) (idem.Record, error) {
	return rules.RegisteredAmend[idem.Store, idem.Record]()(ctx, s, rec, change)
}
