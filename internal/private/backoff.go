package private

import (
	"errors"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/core/verdict"
)

// RetryAt returns the store time before which a call with the record's input and
// idem.WithBackoff(limit) starts no attempt. It is zero if the record has no wait.
func RetryAt(rec *idem.Record, limit time.Duration) time.Time {
	h := rec.Failures
	if h == nil {
		return time.Time{}
	}
	return verdict.BackoffUntil(rec.Key.String(), h.Count, h.LastAt, h.RetryAt, limit)
}

// RetainedFrom returns the time from which the retention of a record counts: the end of its wait,
// or else its last update.
func RetainedFrom(rec *idem.Record) time.Time {
	if hasWait(rec) {
		return rec.Failures.RetryAt
	}
	return rec.UpdatedAt
}

// MakeDue ends the wait of a record and keeps its history. It reports whether that changed it.
func MakeDue(rec *idem.Record) bool {
	if !hasWait(rec) {
		return false
	}
	h := *rec.Failures
	h.RetryAt = time.Time{}
	rec.Failures = &h
	return true
}

// Waiting reports whether err is the answer of idem.Do for a key that is not due.
func Waiting(err error) (*idem.InProgressError, bool) {
	waiting, ok := errors.AsType[*idem.InProgressError](err)
	if !ok || !hasWait(&waiting.Record) {
		return nil, false
	}
	return waiting, true
}

func hasWait(rec *idem.Record) bool { return rec.Failures != nil && !rec.Failures.RetryAt.IsZero() }
