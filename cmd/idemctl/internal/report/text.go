package report

import (
	"cmp"
	"math"
	"slices"
	"strings"

	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/records"
	"github.com/idembolt/idem/cmd/idemctl/internal/render"
	"github.com/idembolt/idem/internal/human"
)

// page prints stats, reports and findings as text.
type page struct{ *app.Page }

// briefFindings is how many findings a report prints without --full. It always prints every problem.
const briefFindings = 3

func (p *page) report(d *document) {
	p.Printer.Term.IsTTY = true // people read a report, also from a pipe
	p.paragraph(d.title + ": " + d.totals)
	if d.verdict != "" {
		p.paragraph(d.verdict)
	}
	if len(d.findings) > 0 {
		p.Heading("Needs attention: " + verdict(d.findings))
	}
	for i, f := range d.findings {
		if !p.App.Flags.Full && i >= briefFindings && f.Severity != severityProblem {
			p.Line("and %s", human.Plural(len(d.findings)-i, "more finding"))
			break
		}
		p.finding(f, p.App.Flags.Full)
	}
	p.sections(d.sections...)
	for _, note := range d.footnotes {
		p.paragraph(note)
	}
	if d.more != "" {
		p.Line("More: %s", d.more)
	}
}

// sections prints those that have any text.
func (p *page) sections(list ...section) {
	for _, s := range list {
		switch {
		case len(s.rows)+len(s.sparks)+len(s.notes) == 0:
			continue
		case s.title == "":
			p.Line("")
		default:
			p.Heading(s.title)
		}
		p.table(s)
		for _, line := range slices.Concat(s.sparks, s.notes) {
			p.Line("%s", line)
		}
		if s.command != "" {
			p.Line("    %s", s.command)
		}
	}
}

func (p *page) table(s section) {
	s = s.withLabels(p.Printer.Term.IsTTY) // the columns of programs do not change
	t := render.Table{Columns: s.columns}
	errorAt := slices.Index(s.columns, errorColumn())
	for _, row := range s.rows {
		if errorAt >= 0 && p.Printer.Term.Width > 0 { // a pipe has no width
			row = slices.Clone(row)
			row[errorAt].Text = records.BriefError(row[errorAt].Text)
		}
		t.AddRow(row...)
	}
	if t.Len() > 0 {
		p.Table(&t)
	}
}

func (p *page) finding(f finding, explain bool) {
	style := map[severity]render.Style{severityProblem: render.Red, severityWarning: render.Yellow}[f.Severity]
	label := f.Severity.String()
	for _, line := range p.wrap(f.Seen, len(label)+2) {
		p.Line("%s  %s", p.Printer.Term.Paint(style, label), p.Printer.Term.Paint(render.Bold, line))
		label = strings.Repeat(" ", len(label))
	}
	if explain {
		for _, line := range append(p.wrap(f.Why, 2), p.wrap(f.Fix, 2)...) {
			p.Line("  %s", line)
		}
	}
	for _, command := range f.Commands {
		p.Line("    %s", command)
	}
}

func (p *page) paragraph(text string) { p.Line("%s", strings.Join(p.wrap(text, 0), "\n")) }

// wrap breaks text at spaces, so that it fits the terminal when it is indented.
func (p *page) wrap(text string, indent int) (lines []string) {
	width := cmp.Or(p.Printer.Term.Width, math.MaxInt) - indent
	for word := range strings.SplitSeq(text, " ") {
		if last := len(lines) - 1; last >= 0 && render.Width(lines[last]+" "+word) <= width {
			lines[last] += " " + word
		} else {
			lines = append(lines, word)
		}
	}
	return lines
}
