package report

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/records"
	"github.com/idembolt/idem/cmd/idemctl/internal/render"
	"github.com/idembolt/idem/internal/inspect/summary"
	"github.com/idembolt/idem/internal/inspect/traffic"
)

func newReportCommand(a *app.App) *cobra.Command {
	format, html := "", ""
	var of subject
	cmd := &cobra.Command{
		Use:     "report",
		GroupID: app.GroupInspect,
		Short:   "Report a store's counts, trends and problems",
		Long: `Reports the most frequent errors, statistics, trends in hit rate, conflicts and
failures over 24 hours and 14 days, interrupted attempts, file health and
recommended actions.

With filters it covers one tenant or period, and leaves out file health, routes
and outboxes: see "idemctl help filters". Calls are counted by scope and hour,
so only --scope, --prefix and --since narrow them.

The output of a command may be private, so a report has only its exit code.
--show-stderr adds the last line of its standard error.

With --html it is one page with charts, which needs no network and no script. It
shows keys but no stored results. An existing FILE is replaced atomically, and a
new one is readable only by its owner.`,
		Example: "  idemctl report\n  idemctl report --scope charge:acme --since 7d\n  idemctl report --html report.html\n  idemctl report --format json > report.json",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := of.filter.Validate(a); err != nil {
				return err
			}
			if html != "" {
				return reportPage(cmd.Context(), a, &of, html)
			}
			return reportStore(cmd.Context(), a, &of, format)
		},
	}
	cmd.Flags().Var(app.NewTextFlag("html", &html), "html", "write an HTML report with charts to `FILE`; - is standard output")
	app.AddChoice(cmd, "format", &format, "", "text or json (default by -o, else text)", "text", "json")
	of.addFlags(a, cmd)
	cmd.MarkFlagsMutuallyExclusive("html", "format")
	return cmd
}

// reportTop bounds the lists of a report.
const reportTop = 10

func reportStore(ctx context.Context, a *app.App, of *subject, format string) error {
	pr, err := a.NewPrinter("report")
	if err != nil {
		return err
	}
	switch format {
	case "text":
		pr.Format = render.FormatTable
	case "json":
		pr.Format = render.FormatJSON
	}
	s, err := collect(ctx, a, of, reportTop)
	if err != nil {
		return err
	}
	if pr.Offset = s.offset(); pr.IsJSON() {
		return pr.WriteJSON(a.Out, newReportJSON(a, s))
	}
	p := page{app.NewPage(a, pr)}
	p.report(s)
	return p.Err
}

func (p *page) report(s *statistics) {
	title := "Report of " + s.offset().Format(s.now())
	if s.narrowed() {
		title += " for " + render.Printable(s.filter.String())
	}
	p.Line("%s", title)
	p.errors(s)
	p.stats(s, 5)
	p.Heading("Last 24 hours, per hour")
	p.trend(traffic.All(s.datedHistory(), traffic.Day(s.historyEnd())))
	p.Heading("Last 14 days, per day")
	p.trend(s.calls())
	p.unsettled(s)
	if !s.narrowed() {
		p.health(s.info)
	}
	p.Heading("What to do next")
	found := diagnose(p.App, s)
	p.findings(found)
	p.Line("%s", verdict(found))
	if s.narrowed() {
		p.Line("%s", uncheckedNote(p.App))
	}
}

// trend draws one line per figure, and one for each of the most frequent reasons why calls got no result.
func (p *page) trend(calls *traffic.Calls) {
	const most = 4
	reasons := traffic.Reasons(calls.Sum)
	reasons = reasons[:min(most, len(reasons))]
	width := len("conflicts ")
	for _, r := range reasons {
		width = max(width, len(r.Name))
	}
	draw := func(name string, figure func(idem.CallCounts) float64, total string) {
		values := make([]float64, len(calls.Periods))
		for i, period := range calls.Periods {
			values[i] = figure(period)
		}
		p.Line("%-*s  %s  %s", width, name, render.Spark(values), total)
	}
	count := func(name string, figure func(idem.CallCounts) uint64) {
		draw(name, func(c idem.CallCounts) float64 { return float64(figure(c)) }, render.Count(int64(figure(calls.Sum))))
	}
	count("ran", func(c idem.CallCounts) uint64 { return c.Answered() - c.Events[idem.EventReplayed] })
	draw("hit rate", idem.CallCounts.HitRate, render.Percent(int64(calls.Sum.Events[idem.EventReplayed]), int64(calls.Sum.Answered())))
	if calls.Sum.Ran.Count() > 0 {
		for _, percent := range []int{50, 95, 99} {
			ran := func(c idem.CallCounts) time.Duration { return c.Ran.Percentile(float64(percent) / 100) }
			draw(fmt.Sprintf("p%d", percent), func(c idem.CallCounts) float64 { return float64(ran(c)) }, traffic.Duration(ran(calls.Sum)))
		}
	}
	count("conflicts", idem.CallCounts.Conflicts)
	count("failures", idem.CallCounts.Failed)
	for _, r := range reasons {
		count(render.Escape(r.Name), traffic.CallsFor(func(name string) bool { return name == r.Name }))
	}
}

// unsettled lists attempts whose outcome nobody knows, the first to run out first.
func (p *page) unsettled(s *statistics) {
	entries := s.Interrupted.First
	if len(entries) == 0 {
		return
	}
	p.Heading("Interrupted: the outcome is unknown")
	t := render.Table{Columns: []render.Column{{Name: "key", Flex: true}, {Name: "began"}, {Name: "resolve by"}, {Name: "why"}}}
	for _, e := range entries {
		t.AddRow(render.Text(e.Key().String()), p.Printer.TimeCell(e.StartedAt, s.now()), p.Printer.TimeCell(e.ExpiresAt, s.now()), render.Text(whyInterrupted(e, s.now())))
	}
	p.Table(&t)
	if more := int64(s.Attempts.Count - len(entries)); more > 0 {
		p.Line("…and %s more", render.Count(more))
	}
}

func whyInterrupted(e *summary.Entry, now time.Time) string {
	switch {
	case e.OwnerAlive == nil && e.Error != "":
		return e.Error
	case e.OwnerAlive == nil:
		return "reported by the attempt"
	case !*e.OwnerAlive:
		return "its owner is gone"
	}
	return "its lease expired " + render.Age(max(0, now.Sub(e.LeaseUntil)))
}

func (p *page) health(info idem.BoltInfo) {
	p.Heading("File")
	if p.Err == nil {
		p.Err = records.FileBlock(&info, "").Render(p.Out, p.Printer.Term)
	}
}

// reportJSON is a report in JSON; docs/json.md describes it.
type reportJSON struct {
	At *string `json:"at"`
	summary.Causes
	Stats       statsJSON        `json:"stats"`
	Hours       []trendJSON      `json:"hours"`
	Days        []trendJSON      `json:"days"`
	Scopes      []scopeTrendJSON `json:"scopes"`
	Interrupted []unsettledJSON  `json:"interrupted"`
	Findings    []finding        `json:"findings"`
	Advice      []string         `json:"advice"` // superseded by findings
}

type trendJSON struct {
	From *string `json:"from"`
	records.ActivityJSON
}

// scopeTrendJSON is what became of the calls of a scope over time.
type scopeTrendJSON struct {
	Scope string      `json:"scope"`
	Days  []trendJSON `json:"days"`
}

type unsettledJSON struct {
	Key      string  `json:"key"`
	Started  *string `json:"started_at"`
	SettleBy *string `json:"settle_by"`
	Why      string  `json:"why"`
}

func newReportJSON(a *app.App, s *statistics) reportJSON {
	j := reportJSON{
		At: s.date(s.now()), Causes: s.Causes, Stats: newStatsJSON(s, reportTop),
		Hours: trendsJSON(traffic.All(s.datedHistory(), traffic.Day(s.historyEnd()))), Days: trendsJSON(s.calls()), Scopes: []scopeTrendJSON{},
		Interrupted: []unsettledJSON{}, Findings: diagnose(a, s),
	}
	j.Advice = adviceLines(j.Findings)
	for _, scope := range s.callScopes(reportTop) {
		j.Scopes = append(j.Scopes, scopeTrendJSON{scope.Name, trendsJSON(scope.Calls)})
	}
	for _, e := range s.Interrupted.First {
		j.Interrupted = append(j.Interrupted, unsettledJSON{e.Key().String(), s.date(e.StartedAt), s.date(e.ExpiresAt), whyInterrupted(e, s.now())})
	}
	return j
}

// adviceLines returns one line per finding, or a single line if there are none.
func adviceLines(found []finding) []string {
	if len(found) == 0 {
		return []string{verdict(found)}
	}
	lines := make([]string, len(found))
	for i, f := range found {
		next := f.Fix
		if len(f.Commands) > 0 {
			next = f.Commands[0]
		}
		lines[i] = strings.TrimSuffix(f.Seen, ".") + ": " + next
	}
	return lines
}

func trendsJSON(calls *traffic.Calls) []trendJSON {
	trends := make([]trendJSON, len(calls.Periods))
	for i, period := range calls.Periods {
		trends[i] = trendJSON{admin.Time(calls.Start(i)), records.NewActivityJSON(period)}
	}
	return trends
}
