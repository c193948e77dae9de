package report

import (
	"context"
	"strconv"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/records"
	"github.com/idembolt/idem/cmd/idemctl/internal/render"
	"github.com/idembolt/idem/cmd/idemctl/internal/report/htmlreport"
	"github.com/idembolt/idem/internal/inspect/summary"
	"github.com/idembolt/idem/internal/inspect/walltime"
)

// errorsPerBatch is how many groups of errors a list of batches shows for each.
const errorsPerBatch = 3

// scopeStats prints the keys of one scope as a batch.
func scopeStats(ctx context.Context, a *app.App, of *subject) error {
	pr, err := a.NewPrinter("stats")
	if err != nil {
		return err
	}
	r, err := records.NewReader(ctx, a)
	if err != nil {
		return err
	}
	r.Select(&of.filter)
	b, damaged := &summary.Batch{Scope: of.filter.Scope, Causes: summary.Causes{LastLines: of.lastLines}}, 0
	for e, err := range r.Entries(ctx, idem.Query{OmitValues: true}, func(*records.Entry) bool { return true }) {
		if err != nil {
			return err
		}
		if b.Add(&e.Record, e.State, e.OwnerAlive); e.Damage != nil {
			damaged++
		}
	}
	if b.Finish(); len(of.filter.Conditions()) == 1 { // other filters may omit items
		if err := r.With(ctx, func(s app.Store) error { b.ReadList(ctx, s); return nil }); err != nil {
			return err
		}
	}
	if pr.Offset = r.Offset(); pr.IsJSON() {
		err = pr.WriteJSON(a.Out, newBatchJSON(b, pr.Offset))
	} else {
		p := page{app.NewPage(a, pr)}
		p.batch(b, of, r.Now())
		err = p.Err
	}
	if err != nil {
		return err
	}
	switch {
	case b.Total() > 0 || damaged > 0 || b.List != nil:
	case len(of.filter.Conditions()) > 1:
		a.Note("No keys match %s.", render.Printable(of.filter.String()))
	default:
		a.Note("The scope has no keys. %s lists the batches.", a.Hint("stats"))
	}
	return a.Unreadable(damaged)
}

func (p *page) batch(b *summary.Batch, of *subject, now time.Time) {
	p.batchTables([]*summary.Batch{b}, len(b.Errors), now)
	if b.Failed+b.Interrupted == 0 {
		return
	}
	p.Line("")
	if b.Retryable > 0 {
		p.Line("The next call retries %s.", app.Plural(int(b.Retryable), "key"))
	}
	hint := p.App.Hint("ls --state failed,retryable,interrupted -- " + render.ShellQuote(b.Scope+"/"))
	if len(of.filter.Conditions()) > 1 {
		hint = of.listHint(p.App, "", "failed", "retryable", "interrupted")
	}
	p.Line("List them: %s", hint)
}

func (p *page) batches(s *statistics, top int) {
	listed := s.batches(top)
	if len(listed) == 0 {
		return
	}
	p.Heading("Batches of commands, unfinished first")
	p.batchTables(listed, errorsPerBatch, s.now())
	if more := s.Batches.Count - int64(len(listed)); more > 0 {
		p.Line("%s not listed: %s", app.WereAre(more, "more scope"), p.App.Hint("stats --scope SCOPE"))
	}
}

func (s *statistics) batches(top int) []*summary.Batch {
	return s.Batches.First[:min(top, len(s.Batches.First))]
}

// batchTables prints the counts of batches, and up to most groups of errors for each.
func (p *page) batchTables(batches []*summary.Batch, most int, now time.Time) {
	right := func(name string) render.Column { return render.Column{Name: name, Right: true} }
	counts := render.Table{Columns: []render.Column{
		{Name: "scope", Flex: true}, right("done"), right("failed"), right("interrupted"), right("running"), right("not started"), right("list"), {Name: "updated"},
	}}
	causes := newErrorTable()
	troubled := false
	for _, b := range batches {
		notStarted, size := listTexts(b.List)
		counts.AddRow(render.Text(b.Scope), render.CountCell(b.Done), render.CountCell(b.Failed), render.CountCell(b.Interrupted),
			render.CountCell(b.Running), render.Text(notStarted), render.Text(size), p.Printer.TimeCell(b.UpdatedAt, now))
		troubled = troubled || len(b.Errors) > 0
		addErrors(causes, &b.Causes, most, "other errors in "+b.Scope)
	}
	if p.Table(&counts); troubled {
		p.Line("")
		p.Table(causes)
	}
}

// listTexts are the cells for the last list of a batch. The numbers have no separators, so that scripts can read them.
func listTexts(l *summary.List) (notStarted, size string) {
	switch {
	case l == nil:
		return "-", "-"
	case l.Items == nil:
		return "-", "not read to its end"
	}
	if notStarted = strconv.FormatInt(*l.NotStarted, 10); l.Estimated {
		notStarted = "about " + notStarted
	}
	return notStarted, strconv.FormatInt(*l.Items, 10)
}

// batchSections are the batches in the HTML report.
func batchSections(s *statistics) []htmlreport.Section {
	if len(s.Batches.First) == 0 {
		return nil
	}
	number := func(name htmlreport.Text) htmlreport.Column { return htmlreport.Column{Name: name, Number: true} }
	text := func(s string) htmlreport.Text { return htmlreport.Text(render.Escape(s)) }
	count := func(n int64) htmlreport.Text { return text(render.Count(n)) }
	counts := htmlreport.Table{Title: "Items", Columns: []htmlreport.Column{
		{Name: "scope"}, number("done"), number("failed"), number("interrupted"), number("running"), number("not started"), number("list"),
	}}
	causes := htmlreport.Table{Title: "Errors by batch", Columns: []htmlreport.Column{{Name: "scope"}, {Name: "state"}, {Name: "error"}, number("count")}}
	for _, b := range s.Batches.First {
		notStarted, size := listTexts(b.List)
		counts.Rows = append(counts.Rows, []htmlreport.Text{
			text(b.Scope), count(b.Done), count(b.Failed), count(b.Interrupted), count(b.Running), text(notStarted), text(size),
		})
		for _, g := range b.Errors[:min(errorsPerBatch, len(b.Errors))] {
			causes.Rows = append(causes.Rows, []htmlreport.Text{text(b.Scope), text(g.State), text(g.Text()), count(g.Count)})
		}
	}
	section := htmlreport.Section{Title: "Batches of commands", Tables: []htmlreport.Table{counts}}
	if len(causes.Rows) > 0 {
		section.Tables = append(section.Tables, causes)
	}
	return []htmlreport.Section{section}
}

// batchJSON is a batch in JSON; docs/json.md describes it.
type batchJSON struct {
	*summary.Batch
	UpdatedAt *string `json:"updated_at"`
}

func newBatchJSON(b *summary.Batch, o walltime.Offset) batchJSON {
	return batchJSON{b, admin.Time(o.Wall(b.UpdatedAt))}
}
