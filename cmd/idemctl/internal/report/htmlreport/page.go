// Package htmlreport writes a report as one HTML page that needs nothing else: no script, no
// network, no other file. It knows charts and tables, and nothing of what they are about.
package htmlreport

import (
	_ "embed" // for the style and the template
	"html/template"
	"io"

	"github.com/idembolt/idem/cmd/idemctl/internal/render"
	"github.com/idembolt/idem/internal/inspect/chart"
)

// Text is shown as idemctl shows it on a terminal: what is invisible or reorders its neighbours
// is escaped. All text of a page has this type, so none can be forgotten. That of charts is theirs.
type Text string

// String is called by the template.
func (t Text) String() string { return render.Printable(string(t)) }

// Short reports whether the text fits a table cell without a line break.
func (t Text) Short() bool { return len(t) <= 24 }

// Page is a report.
type Page struct {
	Title    Text
	About    []Text // lines under the title
	Verdict  Text
	Findings []Finding
	Sections []Section
	Foot     []Text
}

// Finding is something that a person should know, and what to do about it.
type Finding struct {
	Severity Severity
	Seen     Text
	Why      Text
	Fix      Text
	Commands []Text
}

// Severity is how urgent a finding is.
type Severity string

// The severities.
const (
	Note    Severity = "note"
	Warning Severity = "warning"
	Problem Severity = "problem"
)

// Section is a part of the page. What it does not have is left out.
type Section struct {
	Title   Text
	Charts  []*chart.Chart
	Bars    []chart.Bar
	Ranking *chart.Ranking
	Columns []Column
	Rows    [][]Text // a cell for every column
	Notes   []Text
	Command Text // that shows more
}

// Column is one of a table.
type Column struct {
	Name   Text
	Number bool // aligned to the right
}

//go:embed page.html
var pageHTML string

//go:embed page.css
var pageCSS string

// Write writes the page.
func (p *Page) Write(w io.Writer) error {
	t, err := template.New("page").Funcs(template.FuncMap{
		"style": func() template.CSS { return template.CSS(chart.Style + pageCSS) }, // not from outside
	}).Parse(chart.Templates + pageHTML)
	if err != nil {
		return err
	}
	return t.Execute(w, p)
}
