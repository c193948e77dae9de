package render

import (
	"math"
	"slices"
)

const (
	gutter        = 2       // blanks between columns
	minFlexWidth  = 8       // below this a cut text says nothing
	fairFlexWidth = 40      // spare columns give way to a text of this width
	omitted       = -gutter // the width of a column that is not shown
)

// layout decides the width of every column: its widest cell, unless that exceeds limit. Spare columns are then omitted, the
// flexible ones are cut, and as a last resort, columns are omitted from the right.
func (t *Table) layout(rows [][]Cell, limit int) []int {
	widths := make([]int, len(t.Columns))
	for _, row := range rows {
		for i, cell := range row {
			widths[i] = max(widths[i], Width(cell.display()))
		}
	}
	for i, column := range t.Columns {
		if column.optional && t.isEmpty(i) {
			widths[i] = omitted
		}
	}
	if limit == 0 || t.Full {
		return widths
	}
	for _, i := range t.spareColumns() {
		if t.total(widths, fairFlexWidth) > limit {
			widths[i] = omitted
		}
	}
	for i := len(widths) - 1; i > 0 && t.total(widths, minFlexWidth) > limit; i-- {
		widths[i] = omitted
	}
	t.cut(widths, t.total(widths, math.MaxInt)-limit)
	return widths
}

// total is the width of a line whose flexible columns are at most flex wide.
func (t *Table) total(widths []int, flex int) int {
	sum := -gutter
	for i, width := range widths {
		if t.Columns[i].Flex {
			width = min(width, flex)
		}
		sum += width + gutter
	}
	return sum
}

func (t *Table) isEmpty(column int) bool {
	return !slices.ContainsFunc(t.rows, func(row []Cell) bool { return !row[column].None })
}

// spareColumns returns the columns that may be omitted, in that order. Empty ones come first.
func (t *Table) spareColumns() []int {
	var empty, spare []int
	for i, column := range t.Columns {
		if len(t.rows) > 0 && t.isEmpty(i) {
			empty = append(empty, i)
		} else if column.Spare > 0 {
			spare = append(spare, i)
		}
	}
	slices.SortFunc(spare, func(i, j int) int { return t.Columns[j].Spare - t.Columns[i].Spare })
	return append(empty, spare...)
}

// cut takes excess from the flexible columns. The widest give first, so that narrow ones stay whole.
func (t *Table) cut(widths []int, excess int) {
	for ; excess > 0; excess-- {
		widest := -1
		for i, width := range widths {
			if t.Columns[i].Flex && width > minFlexWidth && (widest < 0 || width > widths[widest]) {
				widest = i
			}
		}
		if widest < 0 {
			break
		}
		widths[widest]--
	}
}
