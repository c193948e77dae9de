package each

import (
	"fmt"
	"strconv"
	"strings"

	"golang.org/x/text/unicode/norm"

	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/job"
	"github.com/idembolt/idem/cmd/idemctl/internal/render"
	"github.com/idembolt/idem/internal/human"
)

// shownRows is how many rows with a respelled key are named.
const shownRows = 3

// heldBackRows collects the rows whose keys may be respelled.
type heldBackRows struct {
	count    int64
	byCells  [cellsMatch + 1]int64
	examples []string
}

var likenessTexts = [...]string{
	cellsDiffer:    "differ",
	nonTextDiffers: "are either respelled too (such as 35 for 35.00) or changed",
	cellsUnknown:   "cannot be compared",
	cellsMatch:     "match",
}

// add counts a row. It is an example if it is among the first, or the first whose cells compare in this way.
func (h *heldBackRows) add(id string, earlier *similarRecord) {
	h.count++
	if h.byCells[earlier.cells]++; len(h.examples) >= shownRows && h.byCells[earlier.cells] > 1 {
		return
	}
	quote, state := strconv.Quote, "unresolved"
	if norm.NFC.String(id) == norm.NFC.String(earlier.Key.ID) { // they look alike
		quote = strconv.QuoteToASCII
	}
	if job.Failed(&earlier.Record) {
		state = "recorded as failed"
	} else if job.Finished(&earlier.Record) {
		state = "completed"
	}
	h.examples = append(h.examples, render.Printable(fmt.Sprintf("  %s may be a respelling of %s, which is %s; the other cells %s",
		quote(id), quote(earlier.Key.ID), state, likenessTexts[earlier.cells])))
}

// reportRespelled prints what the call has done about respelled keys.
func (b *batch) reportRespelled() {
	s := &b.report.sum
	if more := s.sameRows - shownRows; more > 0 {
		b.report.note("the same applies to " + human.Plural(more, "more row") + " with a respelled key")
	}
	if s.heldBackRows.count == 0 {
		return
	}
	where, same := "no longer in the file", "--on-respelled same"
	if b.list.file == nil {
		where, same = "not among the rows piped so far", "the table with --file and "+same
	}
	title := "1 row is held back, because its key"
	if s.heldBackRows.count > 1 {
		title = human.Count(s.heldBackRows.count) + " rows are held back, because each key"
	}
	lines := append([]string{title + " may be a respelling of one that is " + where + ":"}, s.heldBackRows.examples...)
	if s.heldBackRows.count > int64(len(s.heldBackRows.examples)) {
		var counts []string
		for cells := cellsMatch; cells > otherRow; cells-- {
			if n := s.heldBackRows.byCells[cells]; n > 0 {
				counts = append(counts, likenessTexts[cells]+" in "+human.Plural(int(n), "row"))
			}
		}
		lines = append(lines, "  In all, the other cells "+strings.Join(counts, ", and ")+".")
	}
	b.report.print(func(a *app.App) {
		a.Warn("%s\nPass %s if these are the same rows, or --on-respelled new to run them.", strings.Join(lines, "\n"), same)
	})
}
