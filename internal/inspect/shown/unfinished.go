package shown

import (
	"slices"

	"github.com/idembolt/idem"
)

// Spares reports whether a removal by filter skips a record in this state, given the states that
// the filter names. It skips work that a retry could repeat once the record is gone: an attempt
// whose outcome is unknown, or the finished steps of an operation.
func (s State) Spares(rec *idem.Record, named []string) bool {
	stopped := s == Interrupted || s == Retryable
	return stopped && (rec.Unresolved() || len(rec.Steps) > 0) && !slices.Contains(named, string(s))
}
