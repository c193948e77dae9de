package render

import (
	"bufio"
	"io"
	"strings"
)

// Column describes one column of a [Table].
type Column struct {
	// Name is the heading; a terminal shows it in upper case.
	Name string
	// Right aligns the column to the right, as numbers are.
	Right bool
	// Flex lets the column be cut where the terminal is too narrow. The other
	// columns never are: a number with its middle missing is a wrong number.
	Flex bool
	// Key marks values that people paste into commands. One is cut only if it does not fit beside the preceding columns, the
	// next one and the Required ones.
	Key bool
	// Required marks a column that matters more than a whole Key.
	Required bool
	// Wrap has a Flex column go on in the next line where it would be cut.
	Wrap bool
	// Spare, if positive, lets a narrow terminal omit the column rather than cut the Flex ones short. The highest goes first.
	Spare int
	// Optional has a terminal omit the column if it is empty.
	Optional bool
}

// Table is a list of rows under headings. Fill in Columns, add rows, render
// once. A table without rows prints nothing, unless Header asks for more.
type Table struct {
	// Columns from left to right.
	Columns []Column
	// Header prints the headings even when the output is no terminal.
	Header bool
	// Full cuts nothing on a terminal either; long lines wrap.
	Full bool

	rows [][]Cell
	bare bool // no headings on a terminal either
}

// AddRow appends a row. Missing cells are empty; more cells than columns are a
// mistake in the program, which panics.
func (t *Table) AddRow(cells ...Cell) {
	t.rows = append(t.rows, append(cells, make([]Cell, len(t.Columns)-len(cells))...))
}

// Len is the number of rows added.
func (t *Table) Len() int { return len(t.rows) }

// Render writes the table: aligned and fitted for a terminal, tab-separated
// otherwise. Tab-separated output has no colour even if term.Color is set,
// since it is read by programs and FORCE_COLOR is often set where they run.
func (t *Table) Render(w io.Writer, term Terminal) error {
	rows, line := t.rows, tabbed
	if t.Header || term.IsTTY && len(rows) > 0 && !t.bare {
		rows = append([][]Cell{t.heading()}, rows...)
	}
	if term.IsTTY {
		widths := t.layout(rows, term.Width)
		line = func(cells []Cell) string { return t.aligned(cells, widths, term) }
	}
	out := bufio.NewWriter(w)
	for _, row := range rows {
		if _, err := out.WriteString(line(row)); err != nil {
			return err
		}
	}
	return out.Flush()
}

func (t *Table) heading() []Cell {
	cells := make([]Cell, len(t.Columns))
	for i, column := range t.Columns {
		cells[i] = Bold.Text(strings.ToUpper(column.Name))
	}
	return cells
}

// aligned lays out one row, in as many lines as its columns that wrap need.
func (t *Table) aligned(cells []Cell, widths []int, term Terminal) string {
	texts := make([]string, len(cells))
	for i, cell := range cells {
		texts[i] = cell.display()
	}
	lines := ""
	for more := true; more; {
		more = false
		now := make([]string, len(cells))
		for i, text := range texts {
			now[i], texts[i] = text, ""
			if t.Columns[i].Wrap && widths[i] != omitted {
				now[i], texts[i] = wrap(text, widths[i])
			}
			more = more || texts[i] != ""
		}
		lines += t.line(cells, now, widths, term)
	}
	return lines
}

// line lays out texts in the styles of their cells. Blanks are held back until text follows them, so that no line ends in
// blanks.
func (t *Table) line(cells []Cell, texts []string, widths []int, term Terminal) string {
	var line strings.Builder
	blanks := 0
	for i, cell := range cells {
		if widths[i] == omitted {
			continue
		}
		text := Truncate(texts[i], widths[i])
		free := widths[i] - Width(text)
		if t.Columns[i].Right {
			blanks, free = blanks+free, 0
		}
		if text != "" {
			line.WriteString(strings.Repeat(" ", blanks) + term.Paint(cell.Style, text))
			blanks = 0
		}
		blanks += free + gutter
	}
	return line.String() + "\n"
}

// tabbed is one row for programs. Escaping turns tabs and newlines inside a cell
// into \t and \n, so the line always has its columns.
func tabbed(cells []Cell) string {
	fields := make([]string, len(cells))
	for i, cell := range cells {
		fields[i] = Escape(cell.exact())
	}
	return strings.Join(fields, "\t") + "\n"
}

// KeyValue is a block of labelled values, one a line, describing one thing. The
// zero value is ready for use.
type KeyValue struct{ table Table }

// Add appends a line.
func (kv *KeyValue) Add(label string, value Cell) {
	kv.table.Columns = make([]Column, 2)
	kv.table.AddRow(Text(label), value)
}

// Render writes the block: values aligned in a second column on a terminal,
// label and value separated by a tab otherwise. Values are never cut; the block
// is where a person looks for the full text.
func (kv *KeyValue) Render(w io.Writer, term Terminal) error {
	kv.table.Full, kv.table.bare = true, true
	return kv.table.Render(w, term)
}
