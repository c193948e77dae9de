package summary

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/human"
	"github.com/idembolt/idem/internal/inspect/chart"
)

// Charts draws what became of calls, the replay rate, why calls got no result, and how long functions ran.
func (c *Calls) Charts() []*chart.Chart {
	charts := []*chart.Chart{c.outcomes(), c.hitRate(), c.troubles(), c.durations()}
	names := make([]string, c.Count)
	format, period := "15:04", "Hour from (UTC)"
	if c.Period == 24*time.Hour {
		format, period = "2 Jan", "Day (UTC)"
	}
	for i := range names {
		names[i] = c.Start(i).Format(format)
	}
	for _, chart := range charts {
		chart.Periods, chart.Period = names, period
	}
	return charts
}

// Values returns a value of each period.
func (c *Calls) Values(value func(idem.CallCounts) float64) []float64 {
	values := make([]float64, len(c.Periods))
	for i, p := range c.Periods {
		values[i] = value(p)
	}
	return values
}

// count returns how many calls of a kind there were in each period.
func (c *Calls) count(name string, tone chart.Tone, calls func(idem.CallCounts) uint64) chart.Series {
	return chart.Series{
		Name: name, Tone: tone, Total: human.Count(calls(c.Sum)),
		Values: c.Values(func(p idem.CallCounts) float64 { return float64(calls(p)) }),
	}
}

// outcome is a part of all calls.
type outcome struct {
	name  string
	tone  chart.Tone
	calls func(idem.CallCounts) uint64
}

func outcomes() []outcome {
	return []outcome{
		{"executed", chart.ToneMain, func(c idem.CallCounts) uint64 { return c.Events[idem.EventExecuted] }},
		{"replayed", chart.ToneSoft, func(c idem.CallCounts) uint64 { return c.Events[idem.EventReplayed] }},
		{"rejected", chart.ToneWarn, func(c idem.CallCounts) uint64 { return c.Conflicts() + c.Events[idem.EventRejected] }},
		{"failed", chart.ToneAlarm, idem.CallCounts.Failed},
		{"unprotected", chart.ToneQuiet, func(c idem.CallCounts) uint64 { return c.Events[idem.EventUnprotected] }},
	}
}

// stack has a series for each outcome that there was.
func (c *Calls) stack() (stack []chart.Series) {
	for _, o := range outcomes() {
		if o.calls(c.Sum) > 0 {
			stack = append(stack, c.count(o.name, o.tone, o.calls))
		}
	}
	return stack
}

// summary says what the legend does.
func summary(series []chart.Series) string {
	var words []string
	for _, s := range series {
		words = append(words, s.Name+" "+s.Total)
	}
	return strings.Join(words, ", ") + "."
}

func (c *Calls) outcomes() *chart.Chart {
	series := c.stack()
	return &chart.Chart{Title: "Calls", Summary: summary(series), Series: series, Format: human.Count[float64]}
}

func (c *Calls) hitRate() *chart.Chart {
	drawn := &chart.Chart{Title: "Replay rate", Lines: true, Top: 1, Format: percent}
	if c.Sum.Answered() == 0 {
		return drawn
	}
	drawn.Series = []chart.Series{{
		Name: "answered from a record", Tone: chart.ToneMain, Total: percent(c.Sum.HitRate()),
		Values: c.Values(func(p idem.CallCounts) float64 {
			if p.Answered() == 0 {
				return math.NaN()
			}
			return p.HitRate()
		}),
	}}
	drawn.Summary = summary(drawn.Series)
	return drawn
}

// troubles shows the two most frequent reasons of each sort, and the others together.
func (c *Calls) troubles() *chart.Chart {
	tones := map[bool][]chart.Tone{true: {chart.ToneAlarm, chart.ToneAlarm2}, false: {chart.ToneWarn, chart.ToneWarn2}}
	var series []chart.Series
	named := make(map[string]bool)
	for _, r := range Reasons(c.Sum) {
		if left := tones[r.Failed]; len(left) > 0 {
			tones[r.Failed], named[r.Name] = left[1:], true
			series = append(series, c.count(visible(r.Name), left[0], CallsFor(func(name string) bool { return name == r.Name })))
		}
	}
	slices.SortStableFunc(series, func(a, b chart.Series) int { return strings.Compare(string(a.Tone), string(b.Tone)) }) // failures first
	if rest := c.count("others", chart.ToneQuiet, CallsFor(func(name string) bool { return !named[name] })); rest.Total != "0" {
		series = append(series, rest)
	}
	return &chart.Chart{Title: "Calls without a result", Summary: summary(series), Series: series, Format: human.Count[float64]}
}

func (c *Calls) durations() *chart.Chart {
	drawn := &chart.Chart{Title: "How long functions ran", Lines: true, Log: true, Format: func(seconds float64) string {
		return FormatDuration(time.Duration(math.Round(seconds * float64(time.Second))))
	}}
	if c.Sum.Ran.Count() == 0 {
		return drawn
	}
	for _, line := range []struct {
		name  string
		share float64
		tone  chart.Tone
	}{{"p50", 0.5, chart.ToneQuiet}, {"p95", 0.95, chart.ToneSoft}, {"p99", 0.99, chart.ToneMain}} {
		drawn.Series = append(drawn.Series, chart.Series{
			Name: line.name, Tone: line.tone, Total: FormatDuration(c.Sum.Ran.Percentile(line.share)),
			Values: c.Values(func(p idem.CallCounts) float64 {
				if p.Ran.Count() == 0 {
					return math.NaN()
				}
				return p.Ran.Percentile(line.share).Seconds()
			}),
		})
	}
	drawn.Summary = summary(drawn.Series)
	return drawn
}

// ScopeRanking lists scopes with their calls over time.
func ScopeRanking(scopes []ScopeCalls) *chart.Ranking {
	r := &chart.Ranking{Title: "Scopes, most failures first", Thing: "Scope", Trend: "Over time", Figures: []string{"Calls", "Replayed", "Conflicts", "Failed", "p95"}}
	for _, s := range scopes {
		p95 := "–"
		if s.Sum.Ran.Count() > 0 {
			p95 = FormatDuration(s.Sum.Ran.Percentile(0.95))
		}
		note := strings.Join(DescribeReasons(s.Sum, 3, Reason.sentence), ", ")
		r.Rows = append(r.Rows, chart.Ranked{Name: s.Title(), Note: note, Series: s.stack(), Figures: []string{
			human.Count(s.Sum.Calls()), percent(s.Sum.HitRate()), human.Count(s.Sum.Conflicts()), human.Count(s.Sum.Failed()), p95,
		}})
	}
	return r
}

// Title is the name as it is shown.
func (s ScopeCalls) Title() string {
	if s.Name == idem.OtherScopes {
		return "all others"
	}
	return visible(s.Name)
}

// FormatDuration writes a duration in a unit that fits.
func FormatDuration(d time.Duration) string {
	switch {
	case d < time.Second:
		return d.String()
	case d <= 100*time.Second:
		return fmt.Sprintf("%.3gs", d.Seconds())
	case d < 2*time.Hour:
		return fmt.Sprintf("%.3gm", d.Minutes())
	}
	return fmt.Sprintf("%.3gh", d.Hours())
}

func percent(share float64) string { return fmt.Sprintf("%.0f%%", share*100) }

// visible returns a name that may come from a program or a damaged file, so that what it holds can be seen.
func visible(name string) string {
	if quoted := strconv.QuoteToGraphic(name); quoted != `"`+name+`"` {
		return quoted
	}
	return name
}
