package keylist

import (
	"fmt"
	"slices"
	"strings"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/doubt"
	"github.com/idembolt/idem/cmd/idemctl/internal/sheet"
)

var (
	number   = lazyRegexp(`^[-+±]?\d*[.,]?\d+([eE][-+]?\d+)?%?$`)
	fraction = lazyRegexp(`[.,]\d*[1-9]|[eE]-`) // not 1.0, as which a data frame writes an exit code
	// moment matches a Unix time, a time of day or a date.
	moment = lazyRegexp(`\d{9}|\d:\d\d|\d[-/.]\w+[-/.]\d`)
)

// otherStatuses are recognized as statuses, although they name no state of a record.
var otherStatuses = strings.Fields(`new created queued enqueued scheduled waiting available retry
	retrying retryable active open closed paid unpaid sent delivered cancelled canceled aborted
	declined rejected discarded expired timeout timedout errored dead ko nok`)

// isKnownStatus reports whether a value shows that its column holds statuses. OK is also Oklahoma.
func isKnownStatus(text string) bool {
	return text != "OK" && (stateOf(text) != 0 || slices.Contains(otherStatuses, sheet.Normalize(text)))
}

func isSet(text string) bool {
	return !slices.Contains([]string{"", "0", "0.0", "f", "false", "n", "no", "否"}, strings.ToLower(text))
}

// contradicts reports whether the column suggests that a row which counts as completed is not.
func (p *parser) contradicts(c clue) bool {
	switch {
	case c.role == roleDone:
		return !isSet(c.text) && p.named[fieldStatus] == ""
	case c.role == roleKilled:
		return isSet(c.text)
	case p.hasOutcome: // an error may be that of an earlier attempt
		return false
	case c.role == roleError:
		return isSet(c.text)
	case c.role == roleStatus, c.role == roleState:
		return stateOf(c.text) != idem.Completed
	}
	isDue := c.role == roleScheduled || c.role == roleAvailable && moment().MatchString(c.text)
	return isDue && !slices.ContainsFunc(p.clues, clue.showsOutcome)
}

func (c clue) showsOutcome() bool {
	return c.role == roleDone || c.role == roleStatus || c.role == roleState && stateOf(c.text) != 0
}

// doubtCompleted notes if the rest of the current row contradicts its completion.
func (p *parser) doubtCompleted(v *values) {
	if name, chosen := p.Columns["status"]; chosen && name == "" {
		return
	}
	for _, c := range p.clues {
		switch contradicts := p.contradicts(c); {
		case c.role == roleState:
			p.unfinished.unclearColumn(c).observe(p.line, contradicts, isKnownStatus(c.text))
		case c.role == roleError && number().MatchString(c.text):
			p.unfinished.unclearColumn(c).observe(p.line, contradicts, fraction().MatchString(c.text))
		case contradicts:
			p.unfinished.add(p.line, c.name)
		}
	}
	const longestStatus = 16
	if body := v[fieldBody]; !p.hasOutcome && len(body) <= longestStatus && stateOf(body) != 0 && stateOf(body) != idem.Completed {
		p.unfinished.add(p.line, p.sources[fieldBody])
	}
}

// unfinishedRows are the completed rows that an ignored column contradicts. Their doubt names all
// such columns, or a user who accepts an unrelated one would overlook the real status.
type unfinishedRows struct {
	lines   rowSample
	columns []string
	unclear []*unclearColumn
}

// unclearColumn is a column whose meaning only all of its values show. One with roleState counts if
// it has a known status. The numbers of one with roleError count unless one is a decimal fraction.
type unclearColumn struct {
	clue
	lines    rowSample // that it contradicts if it counts
	revealed bool      // it has such a status or fraction
}

func (c *unclearColumn) observe(line int, contradicts, reveals bool) {
	c.revealed = c.revealed || reveals
	if contradicts {
		c.lines.add(line)
	}
}

func (c *unclearColumn) counts() bool {
	if c.role == roleState {
		return c.revealed
	}
	return !c.revealed
}

func (u *unfinishedRows) unclearColumn(of clue) *unclearColumn {
	i := slices.IndexFunc(u.unclear, func(c *unclearColumn) bool { return c.name == of.name })
	if i < 0 {
		i, u.unclear = len(u.unclear), append(u.unclear, &unclearColumn{clue: of})
	}
	return u.unclear[i]
}

func (u *unfinishedRows) add(line int, column string) {
	if at, known := slices.BinarySearch(u.lines, line); !known {
		u.lines = slices.Insert(u.lines, at, line)
		u.lines = u.lines[:min(len(u.lines), doubt.NamedLines+1)]
	}
	if len(u.columns) < maxListed && !slices.Contains(u.columns, column) {
		u.columns = append(u.columns, column)
	}
}

func (u *unfinishedRows) raise(to *doubt.Report) {
	for _, c := range u.unclear {
		if c.counts() {
			for _, line := range c.lines {
				u.add(line, c.name)
			}
		}
	}
	names := make([]string, len(u.columns))
	for i, column := range u.columns {
		names[i] = fmt.Sprintf("%.40q", column)
	}
	u.lines.raise(to, doubtStatus,
		"the column "+strings.Join(names, " or ")+" suggests that the work is not done, "+
			"but the key would be imported as completed and never run",
		"remove such rows, or pass --column status=NAME and --map-status")
}
