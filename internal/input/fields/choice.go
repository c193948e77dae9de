package fields

import (
	"slices"
	"strings"

	"github.com/idembolt/idem/internal/input/canonjson"
)

// Choice selects the fields by which documents are compared. The zero value selects all. A path without an index applies
// to every element of an array. When in doubt a field is compared: Only matches names in any case, Ignore exactly.
type Choice struct {
	Limited bool // to Only, which may be empty
	Only    []string
	Ignore  []string
}

// All reports whether every field is selected.
func (c Choice) All() bool { return !c.Limited && len(c.Ignore) == 0 }

// None reports whether no field is selected.
func (c Choice) None() bool { return c.Limited && len(c.Only) == 0 }

// AbsentPart marks the fingerprint of an input that was compared whole because it had none of the
// compared fields. The name is a stored format.
const AbsentPart = "(no compared field)"

// Unlimited returns the choice of all fields but the ignored ones.
func (c Choice) Unlimited() Choice { return Choice{Ignore: c.Ignore} }

// Misses reports whether f certainly has none of the fields in Only, not even an ignored one.
func (c Choice) Misses(f *Field) bool {
	packed, err := Choice{Limited: true, Only: c.Only}.appendSelected(nil, f)
	return err == nil && len(packed) == 0
}

// Excludes reports whether nothing is selected under a top-level name of an object.
func (c Choice) Excludes(name string) bool { return c.within(name, false, false).None() }

// Select returns the canonical encoding of what is selected under each name in f, sorted by name. The order of
// fields matters only among those of one name. The text of f itself has the empty name.
func (c Choice) Select(f *Field) ([]canonjson.Member, error) {
	packed, err := c.appendSelected(nil, f)
	if err != nil {
		return nil, err
	}
	return canonjson.Unpack(packed), nil
}

// appendSelected packs the result of Select in place, so that a value is not copied once for each level above it.
func (c Choice) appendSelected(b []byte, f *Field) (_ []byte, err error) {
	if err := f.expand(); err != nil {
		return nil, err
	}
	children := make([]*Field, 0, len(f.Fields)+1)
	if !f.isContainer() && len(f.Value) > 0 && !c.Limited {
		children = append(children, f) // its text
	}
	name := func(child *Field) string {
		if child == f {
			return ""
		}
		return child.Name
	}
	for i := range f.Fields {
		children = append(children, &f.Fields[i])
	}
	slices.SortStableFunc(children, func(a, b *Field) int { return strings.Compare(name(a), name(b)) })
	for len(children) > 0 {
		start, group := len(b), name(children[0])
		b = canonjson.BeginMember(b, group)
		empty := len(b)
		for ; len(children) > 0 && name(children[0]) == group; children = children[1:] {
			if child := children[0]; child == f {
				b = f.appendValue(b, "text")
			} else if b, err = c.within(group, f.isJSON('['), child.isJSON('[')).appendField(b, child); err != nil {
				return nil, err
			}
		}
		if len(b) == empty {
			b = b[:start]
		} else {
			b = canonjson.EndMember(b, start)
		}
	}
	return b, nil
}

// appendField packs what is selected of f, if anything is, as a member named by its encoding.
func (c Choice) appendField(b []byte, f *Field) ([]byte, error) {
	switch {
	case c.None():
		return b, nil
	case c.All() && f.read != nil:
		return f.appendValue(b, "json"), nil
	}
	start := len(b)
	b = canonjson.BeginMember(b, "fields")
	empty := len(b)
	b, err := c.appendSelected(b, f)
	switch {
	case err != nil:
		return nil, err
	case len(b) == empty && !c.All(): // a retry may add an object that holds only ignored fields
		return b[:start], nil
	}
	return canonjson.EndMember(b, start), nil
}

// appendValue packs the value of f, in canonical form if it has one.
func (f *Field) appendValue(b []byte, encoding string) []byte {
	start := len(b)
	b = canonjson.BeginMember(b, encoding)
	if f.read != nil {
		if canonical, err := canonjson.Append(b, f.Value); err == nil {
			return canonjson.EndMember(canonical, start)
		}
	}
	return canonjson.EndMember(append(b, f.Value...), start)
}

// within returns the choice for the named child. An element of an array inherits the paths that have no index,
// unless it is an array too: that is compared whole, so that the paths bound the depth to which a document is read.
func (c Choice) within(name string, element, array bool) Choice {
	inner := Choice{Limited: c.Limited}
	for _, path := range c.Ignore {
		switch rest, _, exact := below(path, name); {
		case exact && rest == "":
			return Choice{Limited: true}
		case exact:
			inner.Ignore = append(inner.Ignore, rest)
		case element && !array && !hasIndex(path):
			inner.Ignore = append(inner.Ignore, path)
		}
	}
	for _, path := range c.Only {
		switch rest, ok, _ := below(path, name); {
		case ok && rest == "", element && array && !hasIndex(path):
			return Choice{Ignore: inner.Ignore}
		case ok:
			inner.Only = append(inner.Only, rest)
		case element && !hasIndex(path):
			inner.Only = append(inner.Only, path)
		}
	}
	return inner
}

func hasIndex(path string) bool {
	first, _, _ := strings.Cut(path, ".")
	return strings.Trim(first, "0123456789") == ""
}
