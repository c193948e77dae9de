package runvalue

import (
	"strings"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/kind"
)

// JoinError returns the error to record for a command: how it ended and, after a newline, the last line of its standard error.
func JoinError(ending, lastLine string) string {
	if lastLine == "" {
		return ending
	}
	return ending + "\n" + lastLine
}

// SplitError undoes JoinError. lastLine is output, which may be private. The error of another kind of record has none.
func SplitError(rec *idem.Record) (public, lastLine string) {
	if rec.Kind != kind.Run {
		return rec.Error, ""
	}
	public, lastLine, _ = strings.Cut(rec.Error, "\n")
	return public, lastLine
}
