package items

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/job/placeholder"
	"github.com/idembolt/idem/cmd/idemctl/internal/sheet"
	"github.com/idembolt/idem/cmd/idemctl/internal/spell"
)

// binding is where a mention of a column gets its value.
type binding struct {
	cell     int // -1 if it is not a column
	modifier string
	part     string // its name in a fingerprint, which follows the template, so that the header's spelling may change
}

// find returns the columns that a mention may mean, and its modifier. The closest kind of match wins.
func find(c placeholder.Column, names []string) (cells []int, modifier string) {
	base, modifier := placeholder.CutModifier(c.Name)
	normal := sheet.Normalize(base)
	for _, try := range []struct {
		exact    bool
		modifier string
		matches  func(name string) bool
	}{
		{true, "", func(name string) bool { return name == c.Name }},
		{true, modifier, func(name string) bool { return name == base }},
		{false, "", func(name string) bool { return strings.EqualFold(name, c.Name) }},
		{false, modifier, func(name string) bool {
			return normal != "" && sheet.Normalize(name) == normal && (symbols(base) == "" || symbols(base) == symbols(name))
		}},
	} {
		for i, name := range names {
			if (try.exact || !c.Exact) && try.matches(strings.TrimSpace(name)) {
				cells = append(cells, i)
			}
		}
		if cells != nil {
			return cells, try.modifier
		}
	}
	return nil, ""
}

// symbols returns the characters of a name that may be its unit, such as € or %.
func symbols(name string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsSymbol(r) || r == '%' {
			return r
		}
		return -1
	}, name)
}

func required(c placeholder.Column) bool {
	return c.Use == placeholder.Required || c.Use == placeholder.InKey
}

// keyColumn returns the index in Columns of the key's first column.
func (t *Table) keyColumn() int {
	return slices.IndexFunc(t.Columns, func(c placeholder.Column) bool { return c.Use == placeholder.InKey })
}

// fit ranks a possible header: by the required columns that it lacks, negated, then by its names, then by its cells.
func (t *Table) fit(names []string) []int {
	var missing, filled int
	for _, c := range t.Columns {
		if cells, _ := find(c, names); cells == nil && required(c) {
			missing++
		}
	}
	for _, name := range names {
		if !sheet.IsBlank(name) {
			filled++
		}
	}
	return []int{-missing, filled, len(names)}
}

// bind finds the columns in a header, or among the fields of an object.
func (r *rowReader) bind(names []string) error {
	bindings := make([]binding, len(r.Columns))
	for i, c := range r.Columns {
		cells, modifier := find(c, names)
		switch {
		case cells == nil && required(c):
			return unknownColumn(c.Name, names)
		case cells != nil && c.Use == placeholder.Forbidden:
			return fmt.Errorf("{%s} is a column, but values are not put into a script or between double braces: "+
				"pass it as a separate argument, or write { %[1]s } if it is code", c.Name)
		case r.bindings != nil && (cells == nil) != (r.bindings[i].cell < 0):
			return fmt.Errorf("only some rows have the field %q: add it to all", c.Name)
		case len(cells) > 1:
			return fmt.Errorf("both %.40q and %.40q could be {%s}: rename one of them", names[cells[0]], names[cells[1]], c.Name)
		case cells == nil:
			bindings[i].cell = -1
		default:
			bindings[i] = binding{cell: cells[0], modifier: modifier, part: partName(strings.TrimSuffix(c.Name, modifier))}
		}
	}
	r.bindings, r.keyParts = bindings, nil
	for i, key := range bindings {
		for j, b := range bindings {
			if r.Columns[i].Use == placeholder.InKey && r.Columns[j].Use != placeholder.InKey && b.cell == key.cell {
				r.keyParts = append(r.keyParts, b.part)
			}
		}
	}
	return nil
}

func unknownColumn(name string, names []string) error {
	const listed = 20
	if base, _ := placeholder.CutModifier(name); sheet.IsDigits(base) {
		return fmt.Errorf("columns are named, not numbered: replace {%s} with a name from the header, %.40q", name, names[:min(len(names), listed)])
	}
	if suggestion := spell.Suggest(name, names); suggestion != "" {
		return fmt.Errorf("there is no column %q%s", name, suggestion)
	}
	return fmt.Errorf("there is no column %q among %.40q", name, names[:min(len(names), listed)])
}

// The names of parts are stored. A fingerprint has at most 64 parts, of which the command and its input files need some.
const (
	maxPartName    = 64
	maxColumnParts = 32
	otherColumns   = "columns (others)"
)

func partName(column string) string {
	name := "column " + column
	if len(name) <= maxPartName {
		return name
	}
	sum := sha256.Sum256([]byte(column))
	return fmt.Sprintf("%s#%x", strings.ToValidUTF8(name[:maxPartName-17], ""), sum[:8])
}

// IsText reports whether a part of Row.Used is one cell of plain text.
func IsText(part idem.Part) bool {
	return !strings.HasPrefix(part.Name, otherColumns) && sheet.IsPlainText(string(part.Data))
}

// packParts sorts parts and drops repeated ones. Those beyond the limit share the last part.
func packParts(parts idem.Parts) idem.Parts {
	if len(parts) <= 1 {
		return parts
	}
	slices.SortStableFunc(parts, func(a, b idem.Part) int { return strings.Compare(a.Name, b.Name) })
	parts = slices.CompactFunc(parts, func(a, b idem.Part) bool { return a.Name == b.Name })
	if len(parts) <= maxColumnParts {
		return parts
	}
	var rest []byte
	name := otherColumns // another set of columns is another part, not a changed one
	for _, part := range parts[maxColumnParts-1:] {
		rest = append(binary.AppendUvarint(rest, uint64(len(part.Data))), part.Data...)
		name += "\x00" + part.Name
	}
	sum := sha256.Sum256([]byte(name))
	return append(parts[:maxColumnParts-1], idem.Part{Name: fmt.Sprintf("%s#%x", otherColumns, sum[:8]), Data: rest})
}
