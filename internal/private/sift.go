package private

import (
	"context"
	"iter"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/private/rules"
)

// Sift is s.Scan, except that a file store may omit the records that the sieve rejects. A store
// that wraps one omits nothing, because a record that it has not seen could hide another.
func Sift(ctx context.Context, s idem.Store, q idem.Query, sieve *rules.Sieve[idem.Record]) iter.Seq2[idem.Record, error] {
	return rules.RegisteredSift[idem.Store, idem.Query, idem.Record]()(ctx, s, q, sieve)
}
