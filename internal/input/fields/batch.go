package fields

import (
	"encoding/hex"
	"errors"
	"fmt"
	"strings"
)

// EveryElement stands for each index of an array in the path of a Batch.
const EveryElement = "[*]"

// Batch is a path through every element of JSON arrays, as the dotted paths around each
// EveryElement. An empty one stays where it is.
type Batch []string

// SpellBatch reads a path such as a[*].b or $[*].a[*], in the notations of Spell.
func SpellBatch(path string) (Batch, error) {
	var batch Batch
	for i, piece := range strings.Split(path, EveryElement) {
		if piece == "" || i == 0 && (piece == "$" || piece == ".") {
			batch = append(batch, "")
			continue
		}
		names, ok := split(piece, false)
		dotted := strings.Join(names, ".")
		if !ok || CheckPath(dotted) != nil || i > 0 && piece[0] != '.' && piece[0] != '[' {
			return nil, fmt.Errorf(`%q is not a field: write a path such as "events[*].id"`, path)
		}
		batch = append(batch, dotted)
	}
	return batch, nil
}

// Found is what a path finds in a document.
type Found struct {
	// Text is empty if there is no value. Several values have a stored format: see docs/format.md.
	Text    string
	Several bool // Text lists the values of more than one element
	Partial bool // some of those elements have no value
}

// Find returns the values of the elements in their order. An array of one element stands for that
// element, and an empty one has no value. Its errors are those of Field.Text, except that a name in
// another case counts as absent, so that it cannot hide the values of other elements.
func (b Batch) Find(f *Field) (Found, error) {
	f, err := f.at(b[0])
	switch {
	case errors.Is(err, ErrCase):
		return Found{}, nil
	case f == nil || f.isJSON('n'):
		return Found{}, err
	case len(b) == 1:
		text, err := f.text()
		return Found{Text: text}, err
	case !f.isJSON('['):
		return Found{}, errors.New("the field is not a JSON array")
	}
	if err := f.expand(); err != nil {
		return Found{}, err
	}
	if len(f.Fields) == 1 {
		return b[1:].Find(&f.Fields[0])
	}
	return b[1:].findInEach(f.Fields)
}

func (b Batch) findInEach(elements []Field) (Found, error) {
	items, partial, hasValue := make([]string, len(elements)), false, false
	for i := range elements {
		found, err := b.Find(&elements[i])
		if err != nil {
			return Found{}, err
		}
		if items[i] = found.Text; !found.Several {
			items[i] = hex.EncodeToString([]byte(found.Text))
		}
		partial = partial || found.Partial || found.Text == ""
		hasValue = hasValue || found.Text != ""
	}
	if !hasValue {
		return Found{}, nil
	}
	return Found{Text: "[" + strings.Join(items, ",") + "]", Several: true, Partial: partial}, nil
}
