package render

import "slices"

const (
	gutter        = 2       // blanks between columns
	minFlexWidth  = 8       // below this a cut text says nothing
	fairWrapWidth = 40      // spare columns give way to a wrapped text of this width
	omitted       = -gutter // the width of a column that is not shown
)

// layout decides the width of every column: its widest cell, unless that exceeds limit. Spare columns are then omitted, the
// flexible ones are cut, and as a last resort, columns are omitted from the right. See [Column.Key] for keys.
func (t *Table) layout(rows [][]Cell, limit int) []int {
	widths := make([]int, len(t.Columns))
	for _, row := range rows {
		for i, cell := range row {
			widths[i] = max(widths[i], Width(cell.display()))
		}
	}
	for i, column := range t.Columns {
		if column.Optional && t.isEmpty(i) {
			widths[i] = omitted
		}
	}
	if limit == 0 || t.Full {
		return widths
	}
	fair, least := slices.Clone(widths), slices.Clone(widths)
	for i, column := range t.Columns {
		if column.Wrap {
			fair[i] = fairWrapWidth
		}
		if column.Flex {
			least[i] = minFlexWidth
		}
		if column.Key {
			least[i] = max(minFlexWidth, widestWithin(rows, i, limit-t.widthBeside(i, widths)))
		}
	}
	for _, i := range t.spareColumns() {
		if total(widths, fair) > limit {
			widths[i] = omitted
		}
	}
	for i := len(widths) - 1; i > 0 && total(widths, least) > limit; i-- {
		if !t.Columns[i].Required {
			widths[i] = omitted
		}
	}
	cut(widths, least, total(widths, widths)-limit)
	return widths
}

// widthBeside is the width of the columns for which the Key column with that index leaves room.
func (t *Table) widthBeside(key int, widths []int) (sum int) {
	for i, column := range t.Columns {
		if i < key || i == key+1 || column.Required {
			sum += widths[i] + gutter
		}
	}
	return sum
}

// widestWithin is the width of a column's widest cell that does not exceed room.
func widestWithin(rows [][]Cell, column, room int) (widest int) {
	for _, row := range rows {
		if width := Width(row[column].display()); width <= room {
			widest = max(widest, width)
		}
	}
	return widest
}

// total is the width of a line in which no column is wider than its bound.
func total(widths, bounds []int) int {
	sum := -gutter
	for i, width := range widths {
		sum += min(width, bounds[i]) + gutter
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

// cut takes excess from the columns that exceed their least width. The widest give first, so that narrow ones stay whole.
func cut(widths, least []int, excess int) {
	for ; excess > 0; excess-- {
		widest := -1
		for i, width := range widths {
			if width > least[i] && (widest < 0 || width > widths[widest]) {
				widest = i
			}
		}
		if widest < 0 {
			break
		}
		widths[widest]--
	}
}
