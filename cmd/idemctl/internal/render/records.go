package render

import (
	"bufio"
	"cmp"
	"fmt"
	"io"
)

// Options are the choices a user makes about a list.
type Options struct {
	// Terminal describes the stream written to; the zero value is a pipe.
	Terminal Terminal
	// Format is the output format. The zero value is FormatTable.
	Format Format
	// Header prints table headings even in a pipe.
	Header bool
	// Full cuts nothing in a table on a terminal. Lines that are too long wrap.
	Full bool
	// NUL ends names with a NUL byte in place of a newline.
	NUL bool
}

// View says how items of one kind are shown in every format.
type View[T any] struct {
	// Fields are the columns of tables and CSV, from left to right.
	Fields []Field[T]
	// JSON returns the value to marshal; nil marshals the item itself. Strings
	// in it should be valid UTF-8, as encoding/json replaces other bytes.
	JSON func(T) any
	// Name returns the bare name. If nil, FormatName is refused.
	Name func(T) string
}

// Field is one column of a [View].
type Field[T any] struct {
	// Column is the place in a table. Without a name there is none.
	Column
	// Cell returns the content.
	Cell func(T) Cell
	// Wide shows the field in FormatWide but not in FormatTable.
	Wide bool
	// Notable shows a Wide field in FormatTable too, on a terminal, if an item has a value for it.
	Notable bool
	// CSVName is the name in CSV if it differs; "-" leaves the field out.
	CSVName string
}

// Records prints items one by one in the format chosen. Only an aligned table
// is held in memory until Close; every other format is streamed.
type Records[T any] struct {
	out   *bufio.Writer
	items items[T]
	count int
}

// items is one output format.
type items[T any] struct {
	write  func(T) error
	finish func() error // writes what belongs after the last item; may be nil
}

// NewRecords prepares to print items to w. It fails if the format is unknown or
// the view has no names and FormatName is asked for. Nothing reaches w yet.
func NewRecords[T any](w io.Writer, opts Options, view View[T]) (*Records[T], error) {
	r := &Records[T]{out: bufio.NewWriter(w)}
	switch {
	case opts.Format == FormatTable, opts.Format == FormatWide, opts.Format == "":
		r.items = tableItems(r.out, opts, view)
	case opts.Format == FormatJSON:
		r.items = jsonItems(r.out, opts.Terminal, view)
	case opts.Format == FormatJSONL:
		r.items.write = func(item T) error { return WriteJSON(r.out, Terminal{}, view.value(item)) }
	case opts.Format == FormatCSV:
		r.items = csvItems(r.out, opts.Terminal, view)
	case opts.Format == FormatName && view.Name != nil:
		r.items = nameItems(r.out, opts, view)
	default:
		return nil, fmt.Errorf("output format %s is not available here", opts.Format)
	}
	return r, nil
}

// Write prints one item. It may stay buffered until Flush or Close.
func (r *Records[T]) Write(item T) error {
	if err := r.items.write(item); err != nil {
		return err
	}
	r.count++
	return nil
}

// Flush hands everything buffered to the underlying writer, for output that is
// followed live. An aligned table has nothing to hand over before Close.
func (r *Records[T]) Flush() error { return r.out.Flush() }

// Close completes the output and flushes it; it does not close the underlying
// writer. After an error elsewhere call Flush in its place: a JSON array left
// open tells its reader that it is incomplete. Close returns an error wrapping
// [ErrNameSkipped] if names had to be left out.
func (r *Records[T]) Close() error {
	var unfinished error
	if r.items.finish != nil {
		unfinished = r.items.finish()
	}
	return cmp.Or(r.out.Flush(), unfinished)
}

// Count is the number of items written.
func (r *Records[T]) Count() int { return r.count }
