package probe

import (
	"fmt"
	"strings"

	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/render"
	"github.com/idembolt/idem/idemtest/probe"
	"github.com/idembolt/idem/internal/human"
)

// describe says what a probe is going to do.
func describe(plan *probe.Plan) string {
	return fmt.Sprintf("%s: up to %s, or %s if the service keeps asking to retry; the work is done up to %s, more often if there are faults",
		render.Printable(plan.Target), human.Plural(plan.Requests, "request"), human.Count(int64(plan.Most)), human.Plural(plan.Works, "time"))
}

// probeJSON is the result in JSON; docs/probe.md describes it.
type probeJSON struct {
	OK bool `json:"ok"`
	*probe.Report
}

func (c *probeCommand) printReport(pr app.Printer, report *probe.Report) error {
	if pr.IsJSON() {
		return pr.WriteJSON(c.Out, probeJSON{c.passes(report), report})
	}
	if err := c.list(pr, report.Checks, false); err != nil || !pr.Term.IsTTY {
		return err
	}
	page := app.NewPage(c.App, pr)
	advise(page, report.Checks)
	page.Line("\n%s", summary(report))
	return page.Err
}

// advise says what to do, once for all checks that come to the same.
func advise(page *app.Page, results []probe.Result) {
	names := make(map[string][]string)
	for _, r := range results {
		names[r.Advice] = append(names[r.Advice], r.Check)
	}
	for _, r := range results {
		checks := names[r.Advice]
		if r.Advice == "" || r.Check != checks[0] {
			continue
		}
		term := page.Printer.Term
		page.Line("\n%s  %s\n  %s", term.Paint(style(r.Verdict), r.Verdict.String()), term.Paint(render.Bold, strings.Join(checks, ", ")), r.Advice)
	}
}

func (c *probeCommand) printPlan(pr app.Printer, plan *probe.Plan) error {
	if pr.IsJSON() {
		return pr.WriteJSON(c.Out, plan)
	}
	c.Note("%s", describe(plan))
	return c.list(pr, plan.Checks, true)
}

// list prints the results of checks beside the rules, or of planned ones what will be sent.
func (c *probeCommand) list(pr app.Printer, results []probe.Result, planned bool) error {
	field := func(name string, wide bool, text func(probe.Result) string) render.Field[probe.Result] {
		return render.Field[probe.Result]{
			Column: render.Column{Name: name, Flex: true, Wrap: true}, Wide: wide,
			Cell: func(r probe.Result) render.Cell { return app.OrNone(text(r)) },
		}
	}
	fields := []render.Field[probe.Result]{
		{Column: render.Column{Name: "check"}, Cell: func(r probe.Result) render.Cell { return render.Text(r.Check) }},
	}
	if planned {
		fields = append(fields, field("sends", false, func(r probe.Result) string { return r.Sent }),
			field("left out", false, func(r probe.Result) string { return r.Saw }))
	} else {
		fields = append(fields,
			render.Field[probe.Result]{
				Column: render.Column{Name: "verdict"},
				Cell:   func(r probe.Result) render.Cell { return style(r.Verdict).Text(r.Verdict.String()) },
			},
			field("saw", false, func(r probe.Result) string { return r.Saw }),
			field("IETF draft", false, func(r probe.Result) string { return r.Draft }),
			field("Stripe", false, func(r probe.Result) string { return r.Stripe }),
			field("sent", true, func(r probe.Result) string { return r.Sent }),
			field("to do", true, func(r probe.Result) string { return r.Advice }))
	}
	out, err := render.NewRecords(c.Out, pr.Options(c.App), render.View[probe.Result]{Fields: fields})
	if err != nil {
		return err
	}
	for _, r := range results {
		if err := out.Write(r); err != nil {
			return err
		}
	}
	return out.Close()
}

func style(v probe.Verdict) render.Style {
	switch v {
	case probe.Wrong, probe.Likely:
		return render.Red
	case probe.Unclear, probe.Note:
		return render.Yellow
	case probe.OK:
		return render.Green
	}
	return render.Dim
}

// summary counts the checks by their verdicts, the gravest first.
func summary(report *probe.Report) string {
	counts := make(map[probe.Verdict]int)
	for _, r := range report.Checks {
		counts[r.Verdict]++
	}
	text := ""
	for v := probe.Wrong; v >= probe.Skipped; v-- {
		if counts[v] > 0 {
			text += fmt.Sprintf("%d %s, ", counts[v], v)
		}
	}
	text += human.Plural(int(report.Requests), "request")
	if !report.Counted {
		text += "; side effects were not counted"
	}
	return text
}
