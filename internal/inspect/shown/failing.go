package shown

import (
	"strings"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/note"
)

// FailingSince returns when a key began to fail, or the zero time if it is not failing. A success
// ends that, and so does an operator who abandons the work. A record without a history knows only
// its last failure.
func FailingSince(rec *idem.Record) time.Time {
	_, resolved := rec.Settled()
	switch {
	case rec.State == idem.Completed, rec.State == idem.Failed && resolved:
		return time.Time{}
	case rec.Failures != nil:
		return rec.Failures.Since
	case rec.State == idem.Processing, resolved, rec.Error == "", rec.Error == note.MarkedPending:
		return time.Time{}
	}
	return rec.UpdatedAt
}

// Healed reports whether a key has completed after failures.
func Healed(rec *idem.Record) bool { return rec.Failures != nil && rec.State == idem.Completed }

// RetryAt returns the end of a key's back-off, or the zero time if it delays no call.
func RetryAt(rec *idem.Record, now time.Time) time.Time {
	if rec.Failures == nil || !rec.Failures.RetryAt.After(now) || PeriodEnded(rec) {
		return time.Time{}
	}
	return rec.Failures.RetryAt
}

// HasEarlierError reports whether the history holds an error that Record.Error does not show, as
// after a success, a new claim or an operator's verdict.
func HasEarlierError(rec *idem.Record) bool {
	return rec.Failures != nil && !strings.HasPrefix(rec.Error, rec.Failures.LastError)
}
