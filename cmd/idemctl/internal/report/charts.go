package report

import (
	"slices"
	"time"

	"github.com/idembolt/idem/cmd/idemctl/internal/render"
	"github.com/idembolt/idem/cmd/idemctl/internal/report/htmlreport"
	"github.com/idembolt/idem/internal/inspect/chart"
	"github.com/idembolt/idem/internal/inspect/quantity"
	"github.com/idembolt/idem/internal/inspect/summary"
)

// expiryChart shows when the records that answer now will stop to.
func expiryChart(s *statistics) *chart.Chart {
	hours, every := s.ExpirePerHour[:], 24
	for _, closer := range []struct{ hours, every int }{{7 * 24, 12}, {4 * 24, 6}, {2 * 24, 3}} {
		if s.ExpireLater == 0 && !slices.ContainsFunc(hours[closer.hours:], func(n int64) bool { return n > 0 }) {
			hours, every = hours[:closer.hours], closer.every
		}
	}
	series := chart.Series{Name: "records", Tone: chart.ToneMain}
	var periods []string
	sum := int64(0)
	add := func(name string, n int64) {
		periods, series.Values, sum = append(periods, name), append(series.Values, float64(n)), sum+n
	}
	for from := 0; from < len(hours); from += every {
		records := int64(0)
		for _, n := range hours[from : from+every] {
			records += n
		}
		add(render.Age(time.Duration(from+every)*time.Hour), records)
	}
	if s.ExpireLater > 0 {
		add("later", s.ExpireLater)
	}
	series.Total = render.Count(sum)
	return &chart.Chart{
		Title: "When records expire", Period: "Within", Periods: periods, Summary: series.Total + " records.",
		Series: []chart.Series{series}, Format: quantity.Count[float64],
	}
}

// pageTables list the scopes and keys that stand out.
func pageTables(s *statistics) []htmlreport.Table {
	number := func(name htmlreport.Text) htmlreport.Column { return htmlreport.Column{Name: name, Number: true} }
	scopes := htmlreport.Table{Title: "Largest scopes", Columns: []htmlreport.Column{
		{Name: "scope"}, number("records"), number("size"), number("replays"),
	}}
	for _, c := range s.Scopes.First {
		scopes.Rows = append(scopes.Rows, []htmlreport.Text{
			htmlreport.Text(render.Escape(c.Name)), countText(float64(c.Records)), htmlreport.Text(render.Bytes(c.Bytes)),
			countText(float64(c.Replays)),
		})
	}
	tables := []htmlreport.Table{scopes}
	keys := func(title, column htmlreport.Text, list *summary.Top[summary.Entry], figure func(*summary.Entry) htmlreport.Text) {
		table := htmlreport.Table{Title: title, Columns: []htmlreport.Column{{Name: "key"}, number(column)}}
		for _, e := range list.First {
			table.Rows = append(table.Rows, []htmlreport.Text{htmlreport.Text(render.Escape(e.Key().String())), figure(e)})
		}
		tables = append(tables, table)
	}
	keys("Interrupted", "expires", &s.Interrupted, func(e *summary.Entry) htmlreport.Text {
		return htmlreport.Text(render.Relative(e.ExpiresAt, s.now()))
	})
	keys("Most replayed", "replays", &s.Replayed, func(e *summary.Entry) htmlreport.Text { return countText(float64(e.Replays)) })
	keys("Largest", "size", &s.Largest, func(e *summary.Entry) htmlreport.Text { return htmlreport.Text(render.Bytes(int64(e.Size))) })
	return slices.DeleteFunc(tables, func(t htmlreport.Table) bool { return len(t.Rows) == 0 })
}
