package result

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
	return splitError(rec.Kind, rec.Error)
}

// SplitLastError is SplitError for the last error of the record's history, if it has one.
func SplitLastError(rec *idem.Record) (public, lastLine string) {
	if rec.Failures == nil {
		return "", ""
	}
	return splitError(rec.Kind, rec.Failures.LastError)
}

func splitError(recordKind, text string) (public, lastLine string) {
	if recordKind != kind.Run {
		return text, ""
	}
	public, lastLine, _ = strings.Cut(text, "\n")
	return public, lastLine
}
