package items

import (
	"fmt"
	"slices"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/doubt"
	"github.com/idembolt/idem/cmd/idemctl/internal/job/placeholder"
)

// Suspicion is what may be wrong with an item, depending on the records of its scope.
type Suspicion struct {
	Line    int
	Doubts  []doubt.Doubt // about its values, except the accepted kinds
	CleanID string        // its id without what the doubts object to
	UTF8Key string        // what the bytes of a decoded key spell in UTF-8, or ""
}

// Doubts returns the doubts about a line as a key, except the accepted kinds.
func (l Line) Doubts(asIs doubt.AsIs) []doubt.Doubt {
	return unaccepted(doubt.OfKey(l.Number, l.Text), asIs)
}

// CodeDoubts returns the doubts about the value with the given index in a command's code, unless
// they are accepted.
func CodeDoubts(line int, value string, index int, pastes []placeholder.Paste, asIs doubt.AsIs) []doubt.Doubt {
	for _, p := range pastes {
		if p.Index != index || asIs.Has(doubt.Code) {
			continue
		}
		if doubts := doubt.OfCode(line, placeholder.Modify(value, p.Modifier), p.Program, p.Shell, p.Quoted); doubts != nil {
			return doubts
		}
	}
	return nil
}

func unaccepted(doubts []doubt.Doubt, asIs doubt.AsIs) []doubt.Doubt {
	return slices.DeleteFunc(doubts, func(d doubt.Doubt) bool { return asIs.Has(d.Kind) })
}

// reportTotal reports a row of totals. values has one for each of Columns, without its modifier.
func (r *rowReader) reportTotal(values []string) {
	for i, value := range values {
		if r.Columns[i].Use != placeholder.InKey {
			continue
		}
		for _, d := range doubt.OfTotal(r.line, value) {
			if r.keyAfter(doubt.Clean, values) != doubt.Clean(value) {
				d.Cause = fmt.Sprintf("the key's cell %.60q looks like that of a row of totals", value)
			}
			r.report.Add(d)
		}
	}
}

// suspect returns the suspicion about a row, or nil. values are those of reportTotal.
func (r *rowReader) suspect(values []string) *Suspicion {
	var doubts []doubt.Doubt
	decoded := false
	for i, value := range values {
		switch b := r.bindings[i]; {
		case b.cell < 0:
		case r.Columns[i].Use != placeholder.InKey:
			doubts = append(doubts, doubt.OfCell(r.line, value)...)
			doubts = append(doubts, CodeDoubts(r.line, placeholder.Modify(value, b.modifier), i, r.Pastes, r.AsIs)...)
		default:
			doubts = append(doubts, doubt.OfKey(r.line, value)...)
			if _, ok := r.lines.InUTF8(value); ok && !r.AsIs.Has(doubt.Encoding) {
				decoded = true
			}
		}
	}
	if doubts = unaccepted(doubts, r.AsIs); len(doubts) == 0 && !decoded {
		return nil
	}
	s := &Suspicion{Line: r.line, Doubts: doubts, CleanID: idem.IDFor(r.keyAfter(doubt.Clean, values))}
	if decoded {
		s.UTF8Key = r.keyAfter(r.inUTF8, values)
	}
	return s
}

func (r *rowReader) inUTF8(value string) string {
	if other, ok := r.lines.InUTF8(value); ok {
		return other
	}
	return value
}

// keyAfter returns the key that a row would have after a change to each of its values.
func (r *rowReader) keyAfter(change func(string) string, values []string) string {
	changed := make([]string, len(values))
	for i, value := range values {
		changed[i] = placeholder.Modify(change(value), r.bindings[i].modifier)
	}
	return r.Key.Expand(changed, 0, 0)[0]
}

// reportShape records the doubts of sheet.Reader.Watch. Quoting a cell moves those after it, which
// may be in the key.
func (r *rowReader) reportShape(doubts ...doubt.Doubt) {
	keyMayMove := false
	for i, b := range r.bindings {
		keyMayMove = keyMayMove || r.Columns[i].Use == placeholder.InKey && b.cell > 0
	}
	for _, d := range doubts {
		if keyMayMove && d.Kind != doubt.Header {
			d.Fix += " (a finished row runs again if that changes its key)"
		}
		r.report.Add(d)
	}
}
