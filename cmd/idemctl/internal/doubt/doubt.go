// Package doubt finds and reports signs that a file is not read as its user means it. A doubt
// rejects the file or holds back a row, unless --as-is names its kind.
package doubt

import "slices"

// Kind is a class of doubts, and the word with which --as-is accepts them. A command may declare
// further kinds.
type Kind string

// The doubts about a table.
const (
	Shifted  Kind = "shifted"  // a row has more cells than another
	Quote    Kind = "quote"    // a quoted cell contains what looks like rows
	Header   Kind = "header"   // a row looks like a second header
	Total    Kind = "total"    // a key is a word for a total
	Encoding Kind = "encoding" // a new key is a stored one in the wrong encoding
)

// The doubts about a value.
const (
	Invisible Kind = "invisible"  // a key begins or ends with an invisible character
	Space     Kind = "space"      // a key begins or ends with white space
	Formula   Kind = "formula"    // a value has the form ="007"
	CellError Kind = "cell-error" // a value is a spreadsheet's error, such as #N/A
	Rounded   Kind = "rounded"    // a value is a long number that has lost digits
)

// Code is the doubt about a value that would change the code into which a command puts it.
const Code Kind = "code"

var (
	tableKinds = []Kind{Shifted, Quote, Header, Total, Encoding}
	valueKinds = []Kind{Invisible, Space, Formula, CellError, Rounded}
)

// OfValue reports whether the kind concerns one value, rather than how the file is read.
func (k Kind) OfValue() bool { return k == Code || slices.Contains(valueKinds, k) }

// Doubt is one sign that a file is misread.
type Doubt struct {
	Kind  Kind
	Line  int    // 0 for the whole file
	Cause string // a clause that describes what was found
	Fix   string // an imperative that removes the cause; Report adds the advice about --as-is
	Key   string // the key, or the cell of a key, that has a doubt about its value; otherwise ""

	Repeats bool // the item is done under the corrected key, so accepting it would repeat work
}
