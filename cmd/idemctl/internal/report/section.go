package report

import (
	"fmt"
	"slices"
	"time"

	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/records"
	"github.com/idembolt/idem/cmd/idemctl/internal/render"
	"github.com/idembolt/idem/internal/inspect/chart"
)

// section is a part of stats or of a report. Cells hold raw text; all other text is already escaped.
type section struct {
	title   string
	columns []render.Column
	rows    [][]render.Cell
	notes   []string // follow the table
	command string   // shows more

	sparks  []string // what text shows instead of the charts
	caption string   // replaces the title in HTML
	charts  []*chart.Chart
	bars    []chart.Bar
	ranking *chart.Ranking // what HTML shows instead of the table
}

func (s *section) addRow(cells ...render.Cell) { s.rows = append(s.rows, cells) }

func (s *section) addNote(format string, args ...any) {
	s.notes = append(s.notes, fmt.Sprintf(format, args...))
}

// dropColumns removes the columns for which drop returns true.
func (s *section) dropColumns(drop func(name string, allZero bool) bool) {
	for i := len(s.columns) - 1; i >= 0; i-- {
		used := slices.ContainsFunc(s.rows, func(row []render.Cell) bool { return !row[i].None && row[i] != render.CountCell(0) })
		if !drop(s.columns[i].Name, !used) {
			continue
		}
		s.columns = slices.Delete(s.columns, i, i+1)
		for r, row := range s.rows {
			s.rows[r] = slices.Delete(row, i, i+1)
		}
	}
}

// withLabels returns a copy of the section that has its column of labels only if they are wanted,
// and if there are any.
func (s section) withLabels(wanted bool) section {
	s.columns, s.rows = slices.Clone(s.columns), slices.Clone(s.rows)
	for i, row := range s.rows {
		s.rows[i] = slices.Clone(row)
	}
	s.dropColumns(func(name string, empty bool) bool { return name == records.LabelColumn().Name && (empty || !wanted) })
	return s
}

func number(name string) render.Column { return render.Column{Name: name, Right: true} }

// view builds sections from statistics.
type view struct {
	*statistics
	app     *app.App
	printer app.Printer
}

func (v view) timeCell(t time.Time) render.Cell { return v.printer.TimeCell(t, v.now()) }

// header returns the name of a column that programs know by another one.
func (v view) header(name, piped string) string {
	if v.printer.Term.IsTTY {
		return name
	}
	return piped
}
