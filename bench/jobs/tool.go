//go:build linux

package main

import (
	"context"
	"fmt"
	"strings"
)

// toolCase is one line of a table that compares the programs in testdata/idem and testdata/sqlite.
type toolCase struct {
	row, title           string
	work                 string // the programs' argument
	done, fresh, workers int

	slow       bool // each sync takes 10 ms longer
	busy       bool // another writer keeps the disk busy
	aged       bool // the done items are old records that the list no longer has
	countSyncs bool
}

var toolCases = []toolCase{
	{row: "tool-new", work: "run", fresh: 4000, workers: 1},
	{row: "tool-new", work: "run", fresh: 20_000, workers: 8},
	{row: "tool-new", work: "run", fresh: 40_000, workers: 32},
	{row: "tool-slow", title: "Slow syncs", work: "run", fresh: 120, workers: 1, slow: true},
	{row: "tool-slow", title: "Slow syncs", work: "run", fresh: 800, workers: 8, slow: true},
	{row: "tool-slow", title: "Slow syncs", work: "run", fresh: 3000, workers: 32, slow: true},
	{row: "tool-short", work: "run", fresh: 10, workers: 8},
	{row: "tool-short", work: "run", done: 1000, fresh: 10, workers: 8, countSyncs: true},
	{row: "tool-skip", work: "run", done: 200_000, fresh: 100, workers: 8},
	{row: "tool-groups", title: "`RunGroups` of 100", work: "groups", fresh: 20_000, workers: 1},
	{row: "tool-onitem", title: "`OnItem`", work: "report", fresh: 2000, workers: 1},
	{row: "tool-onitem", title: "`OnItem`", work: "report", fresh: 8000, workers: 8},
	{row: "tool-items", title: "`Items`", work: "read", done: 200_000, workers: 1},
	{row: "tool-aged", title: "Aged store", work: "run", done: 1_000_000, fresh: 20_000, workers: 8, aged: true},
	{row: "tool-sync", title: "Quiet disk", work: "write", fresh: 1000, workers: 1},
	{row: "tool-sync", title: "Quiet disk", work: "write", fresh: 4000, workers: 8},
	{row: "tool-busy", title: "Busy writer", work: "write", fresh: 50, workers: 1, busy: true},
	{row: "tool-busy", title: "Busy writer", work: "write", fresh: 400, workers: 8, busy: true},
}

// toolRows are the rows of toolCases, of which the row "tool" runs all but tool-aged.
const toolRows = "tool-new,tool-slow,tool-short,tool-skip,tool-groups,tool-onitem,tool-items,tool-aged,tool-sync,tool-busy"

func init() {
	for name := range strings.SplitSeq("tool,"+toolRows, ",") {
		rows[name] = benchRow{toolRow(name), []int{0}}
		driverRows = append(driverRows, name)
	}
}

// toolRow returns a row. Its size, unless 0, limits the numbers of items.
func toolRow(name string) func(*bench, context.Context, int) error {
	return func(b *bench, ctx context.Context, size int) error {
		if err := b.buildTools(ctx); err != nil {
			return err
		}
		for _, c := range toolCases {
			if selected := c.row == name || name == "tool" && !c.aged; !selected {
				continue
			}
			if size > 0 {
				c.done, c.fresh = min(c.done, size), min(c.fresh, size)
			}
			if err := b.compareTools(ctx, c); err != nil {
				return fmt.Errorf("%s: %w", c, err)
			}
		}
		return nil
	}
}

func (c toolCase) String() string {
	text := fmt.Sprintf("%d done, %d new, `Workers(%d)`", c.done, c.fresh, c.workers)
	text = strings.TrimPrefix(text, "0 done, ")
	if c.title != "" {
		return c.title + ": " + text
	}
	return text
}

// tool is a contender. The numbers of items and workers follow its arguments.
type tool struct {
	name, program string
	args          []string
}

// tools returns the contenders of a case. The first one is the divisor of the ratios.
func (b *bench) tools(c toolCase) []tool {
	if c.work == "write" {
		return []tool{
			{"`NoSync`", idemTool, []string{"shared", "write-nosync"}},
			{"Default flush", idemTool, []string{"shared", "write"}},
		}
	}
	tools := []tool{
		{"SQLite", sqliteTool, []string{c.work}},
		{"`OpenShared`", idemTool, []string{"shared", c.work}},
		{"`Open`", idemTool, []string{"open", c.work}},
	}
	if b.baselineSet && c.work == "run" && !c.aged {
		tools = append(tools, tool{"`OpenShared` of " + b.baseline, baselineTool, []string{"shared", c.work}})
	}
	return tools
}

// compareTools runs the contenders in rotating order and prints a line.
func (b *bench) compareTools(ctx context.Context, c toolCase) error {
	tools := b.tools(c)
	costs := make([][]footprint, len(tools))
	measure := func() error {
		for round := range b.rounds {
			for turn := range tools {
				i := (round + turn) % len(tools)
				spent, err := b.toolCost(ctx, c, tools[i])
				if err != nil {
					return err
				}
				costs[i] = append(costs[i], spent)
			}
		}
		return nil
	}
	var err error
	if c.busy {
		err = b.besideWriter(ctx, measure)
	} else {
		err = measure()
	}
	if err != nil {
		return err
	}
	title := c.String()
	if c.countSyncs {
		var counts []string
		for _, t := range tools {
			n, err := b.toolSyncs(ctx, c, t)
			if err != nil {
				return err
			}
			counts = append(counts, fmt.Sprint(t.name, " ", n))
		}
		title += " (syncs: " + strings.Join(counts, ", ") + ")"
	}
	b.printCosts(title, tools, costs)
	return nil
}

// printCosts prints a line of a Markdown table, and begins a table if the contenders have changed.
func (b *bench) printCosts(title string, tools []tool, costs [][]footprint) {
	header := "| Work | " + tools[0].name + ": ms | CPU ms | MiB |"
	for _, t := range tools[1:] {
		header += fmt.Sprintf(" %s ÷ %s: throughput | CPU | memory |", t.name, tools[0].name)
	}
	if header != b.header {
		b.header = header
		fmt.Printf("\n%s\n|---|%s\n", header, strings.Repeat("---:|", 3*len(tools)))
	}
	cell := func(tool int, figure func(own, first footprint) float64) float64 {
		var figures []float64
		for round, own := range costs[tool] {
			figures = append(figures, figure(own, costs[0][round]))
		}
		return median(figures)
	}
	fmt.Printf("| %s | %.0f | %.0f | %.0f |", title,
		cell(0, func(own, _ footprint) float64 { return own.wall * 1000 }),
		cell(0, func(own, _ footprint) float64 { return own.cpu * 1000 }),
		cell(0, func(own, _ footprint) float64 { return own.peakKiB / 1024 }))
	for i := 1; i < len(tools); i++ {
		fmt.Printf(" %.2f | %.2f | %.2f |",
			cell(i, func(own, first footprint) float64 { return first.wall / own.wall }),
			cell(i, func(own, first footprint) float64 { return own.cpu / first.cpu }),
			cell(i, func(own, first footprint) float64 { return own.peakKiB / first.peakKiB }))
	}
	fmt.Println()
}
