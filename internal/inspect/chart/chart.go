// Package chart draws charts as inline SVG that stretches with the page, each with its numbers in a table under it. They need
// no script and no style attribute, so that the strictest Content-Security-Policy allows them.
//
// Add Templates to the templates of a page and Style to its style sheet, and draw with {{template "chart" .}}, {{template "bar" .}} and
// {{template "ranking" .}}. Texts must be fit to be shown: nothing here makes invisible characters visible.
package chart

import (
	_ "embed" // for the templates and the style
	"math"
	"strings"
)

// Templates defines the templates "chart", "bar" and "ranking", for a Chart, a Bar and a Ranking.
//
//go:embed chart.html
var Templates string

// Style is the style sheet of the templates. It takes fonts and colours of text from the page around it.
//
//go:embed chart.css
var Style string

// Tone is a colour by what it means. The style has one for light and one for dark.
type Tone string

// The tones.
const (
	ToneMain   Tone = "main" // what the chart is about
	ToneSoft   Tone = "soft" // what belongs to it
	ToneWarn   Tone = "warn" // what was turned away
	ToneWarn2  Tone = "warn2"
	ToneAlarm  Tone = "alarm" // what went wrong
	ToneAlarm2 Tone = "alarm2"
	ToneQuiet  Tone = "quiet" // the rest
)

// Series is a row of values, one for each period of its chart. NaN is none.
type Series struct {
	Name   string
	Tone   Tone
	Total  string // beside the name in the legend
	Values []float64
}

// Chart shows values over periods: stacked columns, or lines.
type Chart struct {
	Title   string
	Summary string // what the picture says, for who does not see it
	Period  string // what a period is called in the table
	Periods []string
	Series  []Series
	Lines   bool
	Log     bool                 // the scale has a line for each power of ten; for lines only
	Top     float64              // of a scale that is not Log; 0 means that it fits the values
	Format  func(float64) string // of a value
}

// Empty reports whether there is nothing to draw.
func (c *Chart) Empty() bool {
	for _, s := range c.Series {
		for _, v := range s.Values {
			if v > 0 || c.Lines && v == 0 {
				return false
			}
		}
	}
	return true
}

// tip is what a pointer that rests on a period is told.
func (c *Chart) tip(period int) string {
	var values []string
	for _, s := range c.Series {
		if v := s.Values[period]; v > 0 || c.Lines && v == 0 {
			values = append(values, s.Name+" "+c.Format(v))
		}
	}
	if len(values) == 0 {
		return c.Periods[period] + ": nothing"
	}
	return c.Periods[period] + ": " + strings.Join(values, ", ")
}

// Rows are the values as a table, a row for each period.
func (c *Chart) Rows() [][]string {
	rows := make([][]string, len(c.Periods))
	for i, period := range c.Periods {
		rows[i] = []string{period}
		for _, s := range c.Series {
			cell := "–"
			if v := s.Values[i]; !math.IsNaN(v) {
				cell = c.Format(v)
			}
			rows[i] = append(rows[i], cell)
		}
	}
	return rows
}
