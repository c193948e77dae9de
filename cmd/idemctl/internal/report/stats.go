package report

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/records"
	"github.com/idembolt/idem/cmd/idemctl/internal/render"
	"github.com/idembolt/idem/internal/inspect/summary"
	"github.com/idembolt/idem/internal/inspect/traffic"
)

func newStatsCommand(a *app.App) *cobra.Command {
	var top int
	var of subject
	cmd := &cobra.Command{
		Use:     "stats",
		GroupID: app.GroupInspect,
		Short:   "Count records and call outcomes",
		Long: `Counts records by state and age. Shows how long keys were held, call outcomes
and failures by scope for the last 14 days, and the largest, most replayed and
most mismatched keys.

For each batch of commands it shows how many items are done, failed, interrupted
and running, with the errors grouped. --scope shows this for any one scope.
--show-stderr also groups them by the last line of their standard error.

Filters narrow the counts: see "idemctl help filters". Calls are counted by
scope and hour, so only --scope, --prefix and --since narrow them.

It reads the file once and keeps only counts, whatever the size of the file.`,
		Example: "  idemctl stats\n  idemctl stats --scope thumbnails\n  idemctl stats --prefix charge: --since 12h\n  idemctl stats --top 3 -o json",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := of.filter.Validate(a); err != nil {
				return err
			}
			if of.filter.Scope != "" {
				return scopeStats(cmd.Context(), a, &of)
			}
			return stats(cmd.Context(), a, &of, top)
		},
	}
	cmd.Flags().Var(app.NewCountFlag("top", &top, 10), "top", "list `N` keys of each kind; 0 lists none")
	of.addFlags(a, cmd)
	cmd.MarkFlagsMutuallyExclusive("scope", "top")
	return cmd
}

func stats(ctx context.Context, a *app.App, of *subject, top int) error {
	pr, err := a.NewPrinter("stats")
	if err != nil {
		return err
	}
	s, err := collect(ctx, a, of, top)
	if err != nil {
		return err
	}
	if pr.Offset = s.offset(); pr.IsJSON() {
		err = pr.WriteJSON(a.Out, newStatsJSON(s, top))
	} else {
		p := page{app.NewPage(a, pr)}
		p.stats(s, top)
		err = p.Err
	}
	if err != nil {
		return err
	}
	return a.Unreadable(int(s.Damaged))
}

// usedShare is how full the file is. UsedBytes includes records that are still in the journal, so it can exceed the file's size.
func usedShare(info *idem.BoltInfo) string {
	return render.Percent(min(info.UsedBytes, info.FileBytes), info.FileBytes)
}

func (p *page) stats(s *statistics, top int) {
	info, file := s.info, ""
	if records.HasFile(&info) && !s.narrowed() {
		share := usedShare(&info)
		if info.UsedBytes > info.FileBytes {
			share = "including the journal"
		}
		file = fmt.Sprintf("%s on disk, %s in use (%s), format %d, ", render.Bytes(info.FileBytes), render.Bytes(info.UsedBytes), share, info.Format)
	}
	count := app.Plural(int(s.Records), "record")
	if s.narrowed() {
		count += " selected by " + render.Printable(s.filter.String())
	}
	p.Line("%s   %s%s", render.Escape(records.StoreName(&info)), file, count)
	for _, caveat := range s.caveats() {
		p.Line("%s", caveat)
	}
	p.states(s)
	p.created(s)
	p.batches(s, top)
	p.activity(s)
	p.callScopes(s.callScopes(top))
	if top > 0 {
		p.keys("Keys reused with different input", &s.Suspects, "contents", func(e *summary.Entry) render.Cell {
			return render.Text(fmt.Sprintf("about %d in %s", e.DistinctMismatches, app.Plural(int(e.Mismatches), "mismatch")))
		})
		p.keys("Largest", &s.Largest, "size", func(e *summary.Entry) render.Cell { return render.BytesCell(int64(e.Size)) })
		p.keys("Most replayed", &s.Replayed, "replays", func(e *summary.Entry) render.Cell { return render.CountCell(int64(e.Replays)) })
	}
}

func (p *page) states(s *statistics) {
	if s.Records == 0 {
		return
	}
	p.Line("")
	t := render.Table{Columns: []render.Column{
		{Name: "state"}, {Name: "count", Right: true}, {Name: "share", Right: true}, {Name: "oldest"},
	}}
	row := func(name string, c *summary.State) []render.Cell {
		return []render.Cell{
			records.StateStyle(name).Text(name), render.CountCell(c.Count), render.Text(render.Percent(c.Count, s.Records)),
			p.Printer.TimeCell(c.Oldest, s.now()),
		}
	}
	if p.Printer.Term.IsTTY { // a program has the share
		t.Columns = append(t.Columns, render.Column{})
		cells := row
		row = func(name string, c *summary.State) []render.Cell {
			return append(cells(name, c), render.Text(render.Bar(float64(c.Count)/float64(s.Records), 20)))
		}
	}
	for _, name := range s.presentStates() {
		t.AddRow(row(name, s.States[name])...)
	}
	if s.Damaged > 0 {
		t.AddRow(row(admin.StateDamaged, &summary.State{Count: s.Damaged})...)
	}
	p.Table(&t)
	if n := s.Attempts.Count; n > 0 {
		p.Line("%s interrupted (%s): %s", render.Count(int64(n)), s.whyInterrupted(), s.listHint(p.App, "", "interrupted"))
	}
}

// whyInterrupted counts the interrupted records by what makes them so.
func (s *statistics) whyInterrupted() string {
	var reasons []string
	for _, reason := range []struct {
		name  string
		count int64
	}{{"owner gone", s.OwnerGone}, {"lease expired", s.LeaseOver}, {"outcome unknown", int64(s.Attempts.Count) - s.OwnerGone - s.LeaseOver}} {
		if reason.count > 0 {
			reasons = append(reasons, reason.name+" "+render.Count(reason.count))
		}
	}
	return strings.Join(reasons, ", ")
}

func (p *page) created(s *statistics) {
	hourly := s.CreatedPerHour[:]
	p.Line("")
	p.Line("created per hour, 24h  %s  peak %s", render.Spark(hourly), render.Count(slices.Max(hourly)))
	p.Line("replays %s, by %s of %s", render.Count(int64(s.Replays)), render.Count(s.Replayed.Count), app.Plural(int(s.Records), "record"))
	if s.Hold.Count() > 0 {
		p.Line("hold time  %s", records.Percentiles(s.Hold))
	}
}

func (p *page) activity(s *statistics) {
	sum := s.calls().Sum
	if len(sum.Events) == 0 {
		return
	}
	p.Heading("Calls in the last 14 days")
	t := render.Table{Columns: []render.Column{{Name: "outcome"}, {Name: "count", Right: true}}}
	for _, kind := range idem.EventKinds() {
		if n := sum.Events[kind]; n > 0 {
			t.AddRow(render.Text(kind.String()+rejectedText(kind, sum)), render.CountCell(int64(n)))
		}
	}
	p.Table(&t)
	p.Line("hit rate %s", render.Percent(int64(sum.Events[idem.EventReplayed]), int64(sum.Answered())))
	if why := traffic.Why(sum, 8); why != "" {
		p.Line("no result: %s", render.Printable(why))
	}
	if sum.Ran.Count() > 0 {
		p.Line("run time  %s", records.Percentiles(sum.Ran))
	}
}

// callScopes says which scopes the trouble comes from.
func (p *page) callScopes(scopes []traffic.Scope) {
	if len(scopes) == 0 {
		return
	}
	p.Heading("Scopes in the last 14 days, most failures first")
	right := func(name string) render.Column { return render.Column{Name: name, Right: true} }
	t := render.Table{Columns: []render.Column{
		{Name: "scope", Flex: true}, right("calls"), right("hit rate"), right("conflicts"), right("failed"), right("p95"), {Name: "no result", Flex: true},
	}}
	for _, s := range scopes {
		p95 := render.NoCell()
		if s.Sum.Ran.Count() > 0 {
			p95 = render.Text(traffic.Duration(s.Sum.Ran.Percentile(0.95)))
		}
		t.AddRow(render.Text(s.Title()), render.CountCell(int64(s.Sum.Calls())),
			render.Text(render.Percent(int64(s.Sum.Events[idem.EventReplayed]), int64(s.Sum.Answered()))),
			render.CountCell(int64(s.Sum.Conflicts())), render.CountCell(int64(s.Sum.Failed())), p95, app.OrNone(traffic.Why(s.Sum, 3)))
	}
	p.Table(&t)
}

func rejectedText(kind idem.EventKind, sum idem.CallCounts) string {
	if kind != idem.EventRejected || len(sum.Rejected) == 0 {
		return ""
	}
	var reasons []string
	for reason, n := range sum.Rejected {
		reasons = append(reasons, fmt.Sprintf("%s %s", reason, render.Count(int64(n))))
	}
	slices.Sort(reasons)
	return " (" + strings.Join(reasons, ", ") + ")"
}

// keys lists keys with the figure that they are listed for.
func (p *page) keys(heading string, list *summary.Top[summary.Entry], column string, figure func(*summary.Entry) render.Cell) {
	entries := list.First
	if len(entries) == 0 {
		return
	}
	p.Heading(heading)
	t := render.Table{Columns: []render.Column{{Name: "key", Flex: true}, {Name: column, Right: true}}}
	for _, e := range entries {
		t.AddRow(render.Text(e.Key().String()), figure(e))
	}
	p.Table(&t)
}

// page prints the sections of a report.
type page struct{ *app.Page }
