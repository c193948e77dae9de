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
	"github.com/idembolt/idem/internal/human"
	"github.com/idembolt/idem/internal/inspect/chart"
	"github.com/idembolt/idem/internal/inspect/summary"
)

func newStatsCommand(a *app.App) *cobra.Command {
	var top int
	of := subject{unmatched: true}
	cmd := &cobra.Command{
		Use:     "stats",
		GroupID: app.GroupInspect,
		Short:   "Count records and call outcomes",
		Long: `Counts records by state, and the calls of the last 14 days by outcome and scope.
Lists the largest and most replayed keys, keys used with many different inputs,
and the progress and errors of each batch of commands. --scope without * shows
one scope as a batch, which omits table rows, tokens and other data.

Filters narrow the counts: see "idemctl help filters".`,
		Example: "  idemctl stats\n  idemctl stats --scope thumbnails\n  idemctl stats --prefix charge: --since 12h\n  idemctl stats --top 3 -o json",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := of.filter.Validate(a); err != nil {
				return err
			}
			if of.filter.OneScope() {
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
		file = fmt.Sprintf("%s on disk, %s in use (%s), format %d, ", human.Bytes(info.FileBytes), human.Bytes(info.UsedBytes), share, info.Format)
	}
	count := s.recordCount()
	if s.narrowed() {
		count += " selected by " + render.Printable(s.filter.String())
	}
	p.paragraph(render.Escape(records.StoreName(&info)) + "   " + file + count)
	for _, caveat := range append(s.caveats(), s.heldCaveat(p.App)...) {
		p.paragraph(caveat)
	}
	v := view{s, p.App, p.Printer}
	p.sections(v.states(), v.created())
	p.sections(v.batchSections(top))
	p.sections(v.activity(), v.scopeCalls(top))
	if top > 0 {
		p.sections(v.rankedKeys()...)
	}
}

func (v view) states() section {
	t := section{caption: "Records", bars: []chart.Bar{stateBar(v.statistics)}, columns: []render.Column{
		{Name: "state"}, {Name: "count", Right: true}, {Name: "share", Right: true}, {Name: "oldest"},
	}}
	row := func(name string, c *summary.State) []render.Cell {
		return []render.Cell{
			records.StateStyle(name).Text(name), render.CountCell(c.Count), render.Text(render.Percent(c.Count, v.Records)),
			v.timeCell(c.Oldest),
		}
	}
	if v.printer.Term.IsTTY { // a program has the share
		t.columns = append(t.columns, render.Column{})
		cells := row
		row = func(name string, c *summary.State) []render.Cell {
			return append(cells(name, c), render.Text(render.Bar(float64(c.Count)/float64(v.Records), 20)))
		}
	}
	for _, name := range v.presentStates() {
		t.addRow(row(name, v.States[name])...)
	}
	if v.Damaged > 0 {
		t.addRow(row(admin.StateDamaged, &summary.State{Count: v.Damaged})...)
	}
	if n := v.Attempts.Count; n > 0 {
		t.addNote("%s interrupted (%s): %s", human.Count(int64(n)), v.whyInterrupted(), v.listHint(v.app, "", "interrupted"))
	}
	if v.Passive > 0 && v.printer.Term.IsTTY {
		t.addNote("processing: includes %s without an attempt, such as unused tokens", human.Plural(int(v.Passive), "record"))
	}
	if v.Retryable.Count > 0 && v.printer.Term.IsTTY {
		t.addNote("retryable: %s", v.retryableText())
	}
	if n := v.Attention.Failures.AwaitingFlush.Count; n > 0 && v.printer.Term.IsTTY {
		t.addNote("retryable: %s", describeAwaitingFlush(n))
	}
	return t
}

// whyInterrupted counts the interrupted records by what makes them so.
func (s *statistics) whyInterrupted() string {
	var reasons []string
	for _, reason := range []struct {
		name  string
		count int64
	}{{"owner gone", s.OwnerGone}, {"lease expired", s.LeaseOver}, {"outcome unknown", int64(s.Attempts.Count) - s.OwnerGone - s.LeaseOver}} {
		if reason.count > 0 {
			reasons = append(reasons, reason.name+" "+human.Count(reason.count))
		}
	}
	return strings.Join(reasons, ", ")
}

func (v view) created() section {
	t := section{caption: "Lifetimes", charts: []*chart.Chart{expiryChart(v.statistics)}}
	hourly := v.CreatedPerHour[:]
	t.sparks = []string{"created per hour, 24h  " + render.Spark(hourly) + "  peak " + human.Count(slices.Max(hourly))}
	t.addNote("replays %s, by %s of %s", human.Count(int64(v.Replays)), human.Count(v.Replayed.Count), v.recordCount())
	if v.Replayed.Count >= app.CountedKeys && v.calls().Sum.Events[idem.EventReplayed] > v.Replays {
		t.addNote("That may be too low: a process counts at most %s keys between two saves.", human.Count(app.CountedKeys))
	}
	if v.Hold.Count() > 0 {
		t.addNote("run time of each record's last attempt  %s", records.Percentiles(v.Hold))
	}
	return t
}

func (v view) activity() section {
	sum := v.calls().Sum
	if len(sum.Events) == 0 {
		return section{}
	}
	t := section{title: "Calls in the last 14 days", columns: []render.Column{{Name: "outcome"}, {Name: "count", Right: true}}}
	for _, kind := range idem.EventKinds() {
		if n := sum.Events[kind]; n > 0 {
			t.addRow(render.Text(kind.String()+rejectedText(kind, sum)), render.CountCell(int64(n)))
		}
	}
	if sum.Events[idem.EventReleased] > 0 && v.printer.Term.IsTTY {
		t.addNote("released: the call failed, and left its key free")
	}
	t.addNote("replay rate %s", hitRate(sum))
	for _, line := range summary.DescribeReasons(sum, 8, summary.Reason.Legend) {
		t.addNote("%s", render.Printable(line))
	}
	if sum.Ran.Count() > 0 {
		t.addNote("run time of all attempts  %s", records.Percentiles(sum.Ran))
	}
	return t
}

// scopeCalls says which scopes the trouble comes from.
func (v view) scopeCalls(most int) section {
	scopes := v.callScopes(most)
	replayed := v.header("replayed", "hit rate")
	t := section{title: "Scopes in the last 14 days, most failures first", columns: []render.Column{
		{Name: "scope", Flex: true}, number("calls"), number(replayed), number("conflicts"), number("failed"), number("p95"), {Name: "no result", Flex: true},
	}}
	t.caption, t.ranking = "Calls by scope in the last 14 days", summary.ScopeRanking(scopes)
	for _, s := range scopes {
		p95 := render.NoCell()
		if s.Sum.Ran.Count() > 0 {
			p95 = render.Text(summary.FormatDuration(s.Sum.Ran.Percentile(0.95)))
		}
		t.addRow(render.Text(s.Title()), render.CountCell(int64(s.Sum.Calls())),
			render.Text(hitRate(s.Sum)),
			render.CountCell(int64(s.Sum.Conflicts())), render.CountCell(int64(s.Sum.Failed())), p95, app.OrNone(summary.ReasonsText(s.Sum, 3)))
	}
	return t
}

func rejectedText(kind idem.EventKind, sum idem.CallCounts) string {
	if kind != idem.EventRejected || len(sum.Rejected) == 0 {
		return ""
	}
	var reasons []string
	for reason, n := range sum.Rejected {
		reasons = append(reasons, fmt.Sprintf("%s %s", reason, human.Count(int64(n))))
	}
	slices.Sort(reasons)
	return " (" + strings.Join(reasons, ", ") + ")"
}

func (v view) rankedKeys() []section {
	keys := func(title string, entries []*summary.Entry, column string, figure func(*summary.Entry) render.Cell) section {
		t := section{title: title, columns: []render.Column{{Name: "key", Key: true}, number(column), records.LabelColumn()}}
		for _, e := range entries {
			t.addRow(render.Text(e.Key().String()), figure(e), labelCell(e.Label))
		}
		return t
	}
	return []section{
		keys("Keys reused with different input", v.Suspects.First, v.header("mismatches", "contents"), mismatchCell),
		keys("Largest", v.Largest.First, "size", func(e *summary.Entry) render.Cell { return render.BytesCell(int64(e.Size)) }),
		keys("Most replayed", v.Replayed.First, "replays", func(e *summary.Entry) render.Cell { return render.CountCell(int64(e.Replays)) }),
	}
}

// mismatchCell describes the calls that reused a key with different input. The number of their inputs is an estimate.
func mismatchCell(e *summary.Entry) render.Cell {
	text := human.Plural(int(e.Mismatches), "call") + " rejected"
	if e.DistinctMismatches > 1 {
		text += fmt.Sprintf(", with about %d inputs", e.DistinctMismatches)
	}
	return render.Cell{Text: text, Piped: fmt.Sprintf("about %d in %s", e.DistinctMismatches, human.Plural(int(e.Mismatches), "mismatch"))}
}
