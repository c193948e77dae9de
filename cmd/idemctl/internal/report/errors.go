package report

import (
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/records"
	"github.com/idembolt/idem/cmd/idemctl/internal/render"
	"github.com/idembolt/idem/cmd/idemctl/internal/report/htmlreport"
	"github.com/idembolt/idem/internal/inspect/summary"
)

const errorsTitle = "Most frequent errors"

func newErrorTable() *render.Table {
	return &render.Table{Columns: []render.Column{{Name: "count", Right: true}, {Name: "state"}, {Name: "error", Flex: true}, {Name: "example", Flex: true}}}
}

// addErrors adds up to most groups to a table of newErrorTable, and a row with the label rest for all others.
func addErrors(t *render.Table, c *summary.Causes, most int, rest string) {
	other := c.OtherErrors
	for i, g := range c.Errors {
		if i >= most {
			other += g.Count
			continue
		}
		t.AddRow(render.CountCell(g.Count), records.StateStyle(g.State).Text(g.State), render.Text(g.Text()), render.Text(g.Example))
	}
	if other > 0 {
		t.AddRow(render.CountCell(other), render.NoCell(), render.Text(rest), render.NoCell())
	}
}

func (p *page) errors(s *statistics) {
	if len(s.Errors) == 0 {
		return
	}
	p.Heading(errorsTitle)
	t := newErrorTable()
	addErrors(t, &s.Causes, len(s.Errors), "other errors")
	p.Table(t)
	p.Line("List them: %s", errorsHint(p.App, s))
	p.Line("")
}

func errorsHint(a *app.App, s *statistics) string {
	return s.listHint(a, "-o wide", "failed", "retryable", "interrupted")
}

// errorLead opens the HTML report.
func errorLead(a *app.App, s *statistics) *htmlreport.Lead {
	if len(s.Errors) == 0 {
		return nil
	}
	text := func(s string) htmlreport.Text { return htmlreport.Text(render.Escape(s)) }
	t := htmlreport.Table{Columns: []htmlreport.Column{{Name: "count", Number: true}, {Name: "state"}, {Name: "error"}, {Name: "example"}}}
	for _, g := range s.Errors {
		t.Rows = append(t.Rows, []htmlreport.Text{countText(float64(g.Count)), text(g.State), text(g.Text()), text(g.Example)})
	}
	if s.OtherErrors > 0 {
		t.Rows = append(t.Rows, []htmlreport.Text{countText(float64(s.OtherErrors)), "", "other errors", ""})
	}
	return &htmlreport.Lead{Title: errorsTitle, Table: t, Command: htmlreport.Text(errorsHint(a, s))}
}
