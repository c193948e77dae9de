package keylist

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/idembolt/idem/cmd/idemctl/internal/sheet"
)

// findHeader consumes the lines up to the first that names a key column. Without one, it consumes nothing.
func (p *parser) findHeader() (sheet.Header, bool) {
	isKey := func(name string) bool { return p.rank(fieldKey, sheet.Normalize(name)) > 0 }
	for readings := range p.lines.Headers() {
		var best sheet.Header
		for _, h := range readings {
			if h.Lines == 1 && len(h.Names) > len(best.Names) && slices.ContainsFunc(h.Names, isKey) {
				best = h
			}
		}
		if len(best.Names) > 1 || len(best.Names) == 1 && (best.Above == 0 || p.Format == CSV) { // a list may contain the id "key"
			if line := p.lines.RowAbove(best); line > 0 {
				p.line = line
				p.warn("the lines above the header were skipped, but this one looks like a row: move the header to the top")
			}
			p.lines.Skip(best)
			return best, true
		}
	}
	return sheet.Header{}, false
}

// csvRows returns the reader of the rows below a header.
func (p *parser) csvRows(h sheet.Header) (rowReader, error) {
	columns, err := p.match(h.Names)
	for f, name := range p.named {
		if err == nil && name != "" && columns[f] < 0 {
			err = cmp.Or(sheet.CheckText(strings.Join(h.Names, ",")), fmt.Errorf("there is no column %q", p.Columns[fieldNames[f]]))
		}
	}
	if err != nil {
		return nil, fmt.Errorf("line %d: %w", p.lines.Line(), err)
	}
	p.layout = fmt.Sprintf("CSV with the header in line %d: %s", p.lines.Line(), describe(h.Names, columns))
	return func(line string) (*values, error) {
		cells, err := p.lines.Cells(h, line)
		if cells == nil {
			return nil, err
		}
		var v values
		for f, i := range columns {
			if i >= 0 && !sheet.IsNull(cells[i]) {
				v[f] = cells[i]
			}
		}
		for i, c := range p.clues {
			if p.clues[i].text = plain(cells[c.index]); sheet.IsNull(cells[c.index]) {
				p.clues[i].text = ""
			}
		}
		if key := strings.TrimSpace(v[fieldKey]); key != v[fieldKey] {
			v[fieldKey] = key
			p.warn("white space around the key was removed; JSON Lines preserves it")
		}
		return &v, nil
	}, nil
}
