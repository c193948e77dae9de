package main

import (
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/testkit/needs"
)

// TestPublished requires that Performance shows the run in results.json. UPDATE=1 rewrites its
// tables and its chart.
func TestPublished(t *testing.T) {
	needs.Markdown(t)
	stored, err := os.ReadFile("results.json")
	require.NoError(t, err)
	var run report
	require.NoError(t, json.Unmarshal(stored, &run))
	run.compare()
	var chart strings.Builder
	require.NoError(t, run.writeSVG(&chart))

	page, err := os.ReadFile("../docs/performance.md")
	require.NoError(t, err)
	generated := regexp.MustCompile(`(?s)(<!-- results -->\n).*(<!-- end -->)`)
	require.Regexp(t, generated, string(page))
	for path, want := range map[string]string{
		"../docs/performance.svg": chart.String(),
		"../docs/performance.md":  generated.ReplaceAllString(string(page), "${1}\n"+run.tables()+"\n${2}"),
	} {
		if os.Getenv("UPDATE") != "" {
			require.NoError(t, os.WriteFile(path, []byte(want), 0o600))
		}
		got, err := os.ReadFile(path)
		require.NoError(t, err)
		require.Equal(t, want, string(got), "run UPDATE=1 go test -run Published .")
	}
}

// tables returns the ratios and the costs in Markdown, with a column for each number of callers.
func (r *report) tables() string {
	const idem, pebble = 0, 1 // as in candidates
	row := func(title string, cell func(stores []result) string) string {
		cells := []string{title}
		for _, callers := range r.callers() {
			cells = append(cells, cell(r.of(callers)))
		}
		return "| " + strings.Join(cells, " | ") + " |\n"
	}
	head := func(title string) string {
		return row(title, func(s []result) string { return inWords(s[idem].Callers) }) +
			"|---|" + strings.Repeat("---:|", len(r.callers())) + "\n"
	}
	cost := func(title, format string, of func(result) float64) string {
		return row(title, func(s []result) string { return fmt.Sprintf(format+" ("+format+")", of(s[idem]), of(s[pebble])) })
	}

	text := head("Throughput") + row("idem, keys/s", func(s []result) string { return fmt.Sprintf("%.0f", s[idem].Rate) })
	for i, store := range r.of(r.callers()[0]) {
		if i != idem {
			text += row("idem ÷ "+store.Title, func(s []result) string { return s[i].ratioText() })
		}
	}
	return text + "\n" + head("Costs of idem (and Pebble)") +
		cost("p99, ms", "%.1f", func(s result) float64 { return 1000 * s.P99.Seconds() }) +
		cost("CPU per key, µs", "%.0f", func(s result) float64 { return float64(s.CPUPerOp.Microseconds()) }) +
		cost("Written per key, kB", "%.1f", func(s result) float64 { return s.BytesPerOp / 1000 }) +
		cost("Untimed CPU", "%.0f%%", func(s result) float64 { return 100 * s.Untimed }) +
		cost("Memory, MiB", "%.0f", func(s result) float64 { return float64(s.Memory >> 20) })
}

func TestStoresTakeTurns(t *testing.T) {
	runners := []*runner{{title: "a"}, {title: "b"}, {title: "c"}, {title: "d"}}
	for round, want := range []string{"abcd", "badc", "cdab", "dcba", "abcd"} {
		got := ""
		for _, r := range inTurn(runners, round) {
			got += r.title
		}
		require.Equal(t, want, got)
	}
}
