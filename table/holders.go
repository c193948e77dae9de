package table

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/idembolt/idem"
)

// maxNamed is how many further rows the error for an old duplicate names.
const maxNamed = 10

// lookUp returns the rows that have the value. There are several only if they had it before the
// table had the column.
func (t *Table[T]) lookUp(ctx context.Context, value string) ([]Row[T], error) {
	err := t.prepare(ctx)
	if errors.Is(err, idem.ErrReadOnly) || errors.Is(err, idem.ErrFull) { // the index stays incomplete
		return t.indexer().search(ctx, value)
	}
	if err != nil {
		return nil, err
	}
	x, err := t.loadIndex(ctx, value)
	for err == nil && x.body.Row != "" {
		var rows []Row[T]
		if rows, err = t.holders(ctx, x.rows(), value); err != nil || len(rows) > 0 {
			return rows, err
		}
		// Between the two reads a transaction may have moved the value to another
		// row. If the index record is as it was, none had it when the row was read.
		before := x.rec.Version
		if x, err = t.loadIndex(ctx, value); err == nil && x.rec.Version == before {
			break
		}
	}
	return nil, err
}

// search is lookUp without the index.
func (t *Table[T]) search(ctx context.Context, value string) ([]Row[T], error) {
	var rows []Row[T]
	for row, err := range t.All(ctx, "") {
		switch {
		case err != nil && row.ID == "":
			return nil, err
		case err == nil && value != "" && t.of(row.Value) == value:
			rows = append(rows, row)
		}
	}
	return rows, nil
}

// holders returns those of the rows that have the value, in the order of their IDs.
func (t *Table[T]) holders(ctx context.Context, ids []string, value string) ([]Row[T], error) {
	var rows []Row[T]
	for _, id := range ids {
		row, err := t.load(ctx, t.key(id))
		if err != nil {
			return nil, err
		}
		if row.live() && row.taken == value {
			rows = append(rows, row.row())
		}
	}
	slices.SortFunc(rows, func(a, b Row[T]) int { return strings.Compare(a.ID, b.ID) })
	return rows, nil
}

// duplicate returns the error for a value that the rows have. There must be at least one.
func (t *Table[T]) duplicate(rows []Row[T]) error {
	first := &DuplicateError[T]{Column: t.column, Row: rows[0]}
	if len(rows) == 1 {
		return first
	}
	var others strings.Builder
	for _, row := range rows[1:min(len(rows), 1+maxNamed)] {
		fmt.Fprintf(&others, " and %q", row.ID)
	}
	if unnamed := len(rows) - 1 - maxNamed; unnamed > 0 {
		fmt.Fprintf(&others, " and %d more", unnamed)
	}
	return fmt.Errorf("%w%s, which had it before the column was unique: update or delete all but one of them", first, &others)
}
