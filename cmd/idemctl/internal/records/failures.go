package records

import (
	"time"

	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/render"
	"github.com/idembolt/idem/internal/human"
	"github.com/idembolt/idem/internal/inspect/shown"
	"github.com/idembolt/idem/internal/result"
)

// FailuresColumn names the column of a list that shows the failure history on a terminal.
const FailuresColumn = "failures"

// addErrors adds the error of a record and its failure history.
func addErrors(b *app.Block, e *Entry, pr app.Printer, now time.Time) {
	failure, lastLine := result.SplitError(&e.Record)
	b.Line("Error", failure)
	b.Line("Last line", lastLine)
	b.Line("Failures", failuresText(e, pr, now))
	if shown.HasEarlierError(&e.Record) {
		failure, lastLine = result.SplitLastError(&e.Record)
		b.Line("Last error", failure)
		b.Line("Last line", lastLine)
	}
}

func failuresText(e *Entry, pr app.Printer, now time.Time) string {
	h := e.Failures
	if h == nil {
		return ""
	}
	text := human.Count(int64(h.Count))
	if shown.Healed(&e.Record) {
		text += " before it completed"
	} else if h.Count > 1 {
		text += " in a row"
	}
	if h.Count == 1 {
		return text + ", at " + pr.Moment(h.LastAt, now)
	}
	return text + ", from " + pr.Moment(h.Since, now) + " to " + pr.Moment(h.LastAt, now)
}

// failuresCell shows how often and since when a key has failed. Unless that was asked for, single
// failures count as no value, so that they take no room from their errors.
func failuresCell(pr app.Printer, e *Entry, now time.Time, asked bool) render.Cell {
	since := shown.FailingSince(&e.Record)
	switch {
	case e.Failures == nil && asked:
		return render.Text("since " + pr.Time(since, now))
	case e.Failures == nil:
		return render.NoCell()
	}
	count := human.Count(int64(e.Failures.Count))
	switch {
	case shown.Healed(&e.Record):
		return render.Text(count + ", healed")
	case since.IsZero(), e.Failures.Count == 1 && !asked:
		return render.Cell{Text: count, None: e.Failures.Count == 1}
	}
	return render.Text(count + " since " + pr.Time(since, now))
}
