package ui

import (
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/human"
	"github.com/idembolt/idem/internal/inspect/shown"
	"github.com/idembolt/idem/internal/inspect/summary"
)

// failure returns the error that a list shows: the present one, or else the last of the history.
func failure(f *shown.Found) string {
	if text := causeAndLine(f); text != "" {
		return briefly(text)
	}
	if text := summary.EarlierError(&f.Record); text != "" {
		return "earlier: " + briefly(text)
	}
	return ""
}

// History summarizes the failures of a listed record, or is "" if it has no history.
func (f frame) History(now time.Time, found *shown.Found) string {
	h := found.Failures
	if h == nil {
		return ""
	}
	failures := human.Plural(h.Count, "failure")
	if found.Record.State == idem.Completed {
		return failures + " before it completed"
	}
	first := f.When(now, h.Since)
	return failures + ", first " + human.RelativeInWords(first.At, first.Now)
}

// RetryAt is the end of the key's back-off, or zero if it is due.
func (d detail) RetryAt() time.Time { return shown.RetryAt(&d.Record, d.Now) }

// EarlierError is the last error of the history, unless the record still has it as its error.
func (d detail) EarlierError() string { return summary.EarlierError(&d.Record) }
