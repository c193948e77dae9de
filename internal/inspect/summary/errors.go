package summary

import (
	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/runvalue"
)

// PublicError returns the error of a record without any output of its command, for readers who may not see results.
func PublicError(rec *idem.Record) string {
	public, _ := runvalue.SplitError(rec)
	return public
}
