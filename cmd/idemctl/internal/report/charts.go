package report

import (
	"slices"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/internal/human"
	"github.com/idembolt/idem/internal/inspect/chart"
)

// expiryChart shows when the records that answer now will stop to.
func expiryChart(s *statistics) *chart.Chart {
	hours, every := s.ExpirePerHour[:], 24
	for _, closer := range []struct{ hours, every int }{{7 * 24, 12}, {4 * 24, 6}, {2 * 24, 3}} {
		if s.ExpireLater == 0 && !slices.ContainsFunc(hours[closer.hours:], func(n int64) bool { return n > 0 }) {
			hours, every = hours[:closer.hours], closer.every
		}
	}
	series := chart.Series{Name: "expiring", Tone: chart.ToneMain}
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
		add(human.Age(time.Duration(from+every)*time.Hour), records)
	}
	if s.ExpireLater > 0 {
		add("later", s.ExpireLater)
	}
	series.Total = human.Count(sum)
	return &chart.Chart{
		Title: "When records expire", Period: "Within", Periods: periods, Summary: series.Total + " expiring.",
		Series: []chart.Series{series}, Format: human.Count[float64],
	}
}

func stateBar(s *statistics) chart.Bar {
	tones := map[string]chart.Tone{
		idem.Processing.String(): chart.ToneSoft, idem.Completed.String(): chart.ToneMain,
		idem.Failed.String(): chart.ToneAlarm, idem.Interrupted.String(): chart.ToneWarn, admin.StateRetryable: chart.ToneSoft, admin.StateExpired: chart.ToneQuiet,
	}
	bar := chart.Bar{Title: "Records by state"}
	for _, name := range s.presentStates() {
		count := float64(s.Count(name))
		bar.Parts = append(bar.Parts, chart.Part{Name: name, Tone: tones[name], Value: count, Text: human.Count(count)})
	}
	return bar
}

func fileBar(info idem.BoltInfo) chart.Bar {
	part := func(name string, tone chart.Tone, bytes int64) chart.Part {
		return chart.Part{Name: name, Tone: tone, Value: float64(bytes), Text: human.Bytes(bytes)}
	}
	return chart.Bar{Title: "Space in the file", Parts: []chart.Part{
		part("in use", chart.ToneMain, info.UsedBytes), part("free", chart.ToneQuiet, max(0, info.FileBytes-info.UsedBytes)),
	}}
}

func onlyZeros(c *chart.Chart) bool {
	return !slices.ContainsFunc(c.Series, func(s chart.Series) bool {
		return slices.ContainsFunc(s.Values, func(v float64) bool { return v > 0 })
	})
}
