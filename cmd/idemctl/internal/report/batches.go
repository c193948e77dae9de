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
	"github.com/idembolt/idem/internal/convention/worklist"
	"github.com/idembolt/idem/internal/human"
	"github.com/idembolt/idem/internal/inspect/shown"
	"github.com/idembolt/idem/internal/inspect/summary"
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
	r.Unsized = true
	b, corrupt := &summary.Batch{Scope: of.filter.Scope, Causes: summary.Causes{LastLines: of.lastLines}}, 0
	watch := func(s app.Store) error {
		b.Watch(idem.Internal.ReadList(ctx, s, b.Scope), idem.StoreNow(s))
		return nil
	}
	if err := r.With(ctx, watch); err != nil {
		return err
	}
	for e, err := range r.Entries(ctx, idem.Query{OmitValues: true}, func(*records.Entry) bool { return true }) {
		if err != nil {
			return err
		}
		if b.Add(&e.Record, e.State, e.OwnerAlive); e.Damage != nil {
			corrupt++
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
	case b.Total() > 0 || corrupt > 0 || b.List != nil:
		return a.Unreadable(corrupt)
	case len(of.filter.Conditions()) > 1:
		a.Note("No keys match %s.", render.Printable(of.filter.String()))
	default:
		a.Note("The scope has no keys. %s lists the batches.", a.Hint("stats"))
	}
	r.HintPeriodic(ctx, &of.filter)
	return nil
}

func (p *page) batch(b *summary.Batch, of *subject, now time.Time) {
	counts, causes := batchTables(p.Printer, []*summary.Batch{b}, len(b.Errors), now)
	p.table(counts)
	p.sections(section{notes: counts.notes})
	p.sections(causes)
	if b.List != nil && b.List.Duplicates > 0 {
		p.Line("")
		p.paragraph("The counts include " + human.Plural(b.List.Duplicates, "duplicate") + " in the list.")
	}
	if b.Failed+b.Interrupted+b.AwaitingFlush == 0 {
		return
	}
	p.Line("")
	if b.AwaitingFlush > 0 {
		p.paragraph(describeAwaitingFlush(b.AwaitingFlush) + ". " + inPeriod(b.Scope, "", flushRule))
	}
	if b.Changed > 0 {
		p.paragraph("The input of " + human.Plural(b.Changed, "completed key") + " has changed. " + inPeriod(b.Scope, "", changedFix))
	}
	if n := b.HeldBack(); n > 0 {
		p.paragraph(app.WereAre(n, "item") + " held back without a record. " + inPeriod(b.Scope, "", heldBackFix))
	}
	if b.Failed+b.Interrupted == b.Changed+b.HeldBack() {
		return
	}
	if retried := b.Retryable - b.Lapsed; retried > 0 {
		p.Line("Later calls retry %s.", human.Plural(int(retried), "key"))
	}
	if b.Lapsed > 0 {
		p.Line("%s", periodRule)
	}
	hint := p.App.Hint("ls --state failed,retryable,interrupted -- " + render.ShellQuote(b.Scope+"/"))
	if len(of.filter.Conditions()) > 1 {
		hint = of.listHint(p.App, "", "failed", "retryable", "interrupted")
	}
	p.Line("List them: %s", hint)
}

func (v view) batchSections(top int) (counts, causes section) {
	counts, causes = batchTables(v.printer, v.batches(top), errorsPerBatch, v.now())
	counts.title = "Batches, unfinished first"
	causes.caption = "Errors by batch"
	last := &counts
	if len(causes.rows) > 0 {
		last = &causes
	}
	if more := v.Batches.Count - int64(len(counts.rows)); more > 0 && top > 0 {
		last.addNote("%s not listed: %s", app.WereAre(more, "more scope"), v.app.Hint("stats --scope SCOPE"))
	}
	return counts, causes
}

func (s *statistics) batches(top int) []*summary.Batch {
	return s.Batches.First[:min(top, len(s.Batches.First))]
}

// batchTables returns the counts of batches, and up to most groups of errors for each.
func batchTables(pr app.Printer, batches []*summary.Batch, most int, now time.Time) (counts, causes section) {
	counts = section{columns: []render.Column{
		{Name: "scope", Flex: true}, number("done"), number("failed"), number("interrupted"), number("running"), number("not started"), number("list"), {Name: "updated"},
	}}
	causes = newErrorTable(len(batches) > 1)
	for _, b := range batches {
		notStarted, size := listTexts(b.List)
		counts.addRow(render.Text(b.Scope), render.CountCell(b.Done), render.CountCell(b.Failed), render.CountCell(b.Interrupted),
			render.CountCell(b.Running), render.Text(notStarted), render.Text(size), pr.TimeCell(b.UpdatedAt, now))
		if b.List.Failed() {
			counts.addNote("The listing of %s failed: %s", render.Printable(b.Scope), render.Printable(b.ListError()))
		}
		addErrors(&causes, &b.Causes, most, "other errors in "+b.Scope)
	}
	return counts, causes
}

// listTexts are the cells for the last list of a batch. The numbers have no separators, so that scripts can read them.
func listTexts(l *worklist.List) (notStarted, size string) {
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

// batchJSON is a batch in JSON; docs/json.md describes it.
type batchJSON struct {
	*summary.Batch
	UpdatedAt *string `json:"updated_at"`
}

func newBatchJSON(b *summary.Batch, o shown.ClockOffset) batchJSON {
	return batchJSON{b, admin.Time(o.Wall(b.UpdatedAt))}
}
