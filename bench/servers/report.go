package main

import (
	"fmt"
	"io"
	"runtime"
	"slices"
	"strings"
	"text/tabwriter"
)

// report writes a table for each server, in Markdown.
func (p *plan) report(w io.Writer, all []*runner) error {
	fmt.Fprintf(w, "%s/%s, %d CPUs, %s; calls per second, medians of %d rounds of %s; in parentheses, idem ÷ the row\n",
		runtime.GOOS, runtime.GOARCH, runtime.NumCPU(), runtime.Version(), p.rounds, p.length)
	turns := make([]turn, 0, 2*len(p.callers))
	for _, repeats := range []bool{false, true} {
		for _, callers := range p.callers {
			turns = append(turns, turn{callers, repeats})
		}
	}
	t := tabwriter.NewWriter(w, 0, 0, 1, ' ', 0) // begins anew after an empty line
	var idem *runner
	for _, r := range all {
		if idem == nil || r.engine != idem.engine {
			idem = r
			writeHead(t, r.engine, turns)
		}
		fmt.Fprintf(t, "| %s", r.name)
		for _, turn := range turns {
			fmt.Fprintf(t, "\t| %s", r.cell(turn, idem))
		}
		fmt.Fprintf(t, "\t| %s |\n", r.crash)
	}
	return t.Flush()
}

func writeHead(w io.Writer, engine string, turns []turn) {
	fmt.Fprintf(w, "\n| %s", engine)
	for _, t := range turns {
		kind := "new"
		if t.repeats {
			kind = "repeat"
		}
		fmt.Fprintf(w, "\t| %s, %d", kind, t.callers)
	}
	fmt.Fprintln(w, "\t| after a crash during the work |")
	fmt.Fprintln(w, "|---"+strings.Repeat("\t|---:", len(turns))+"\t|---|")
}

// cell is the rate of a way, and how many times as many calls idem makes.
func (r *runner) cell(t turn, idem *runner) string {
	rate := median(r.rates[t])
	if r == idem {
		return thousands(rate)
	}
	return fmt.Sprintf("%s (%.2f)", thousands(rate), median(idem.rates[t])/rate)
}

func median(rates []float64) float64 { return slices.Sorted(slices.Values(rates))[(len(rates)-1)/2] }

func thousands(rate float64) string {
	text := fmt.Sprintf("%.0f", rate)
	for i := len(text) - 3; i > 0; i -= 3 {
		text = text[:i] + "," + text[i:]
	}
	return text
}
