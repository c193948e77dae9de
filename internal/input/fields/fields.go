// Package fields finds and selects the fields of a document by path. A path is names or array indexes joined by dots;
// a name may itself contain dots. Stored keys and fingerprints depend on these rules. Errors never quote a document.
package fields

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"strconv"
	"strings"
	"unicode/utf8"
)

const (
	// MaxFields bounds the fields that are read from one document.
	MaxFields = 100_000
	// MaxDepth bounds the names in a path and the nesting of a document other than JSON.
	MaxDepth = 128
)

// ErrTooMany is returned for a document that exceeds MaxFields.
var ErrTooMany = fmt.Errorf("there are more than %d fields", MaxFields)

var (
	// ErrAmbiguous is matched by the error for a value that is present, and that readers would not agree on.
	ErrAmbiguous = errors.New("the key is ambiguous")
	// ErrCase is returned for a name that is present only in another case.
	ErrCase = errors.New("the name appears in a different case")
)

// Field is a document or a part of one. It is not safe for concurrent use.
type Field struct {
	Name   string
	Value  []byte  // text, or JSON in a JSON document
	Fields []Field // in document order; names may repeat
	read   *int    // counts the fields read from a JSON document; nil in other documents
}

// JSON returns a document that is read only along the paths asked for. Flaws that most readers tolerate, such as half
// an emoji, therefore matter only in a field that is used.
func JSON(data []byte) (*Field, error) {
	if !json.Valid(data) {
		return nil, cmp.Or(CheckJSONDepth(data), errors.New("the JSON is malformed"))
	}
	return &Field{Value: bytes.TrimSpace(data), read: new(int)}, nil
}

// CheckJSONDepth returns an error that names the limit if encoding/json rejects data for its nesting.
func CheckJSONDepth(data []byte) error {
	err := json.Unmarshal(data, new(struct{})) // checks the syntax without copying data
	if err != nil && strings.Contains(err.Error(), "exceeded max depth") {
		return errors.New("the JSON is nested more than 10,000 levels deep")
	}
	return nil
}

func (f *Field) isJSON(opening byte) bool { return f.read != nil && f.Value[0] == opening }

func (f *Field) isContainer() bool { return f.isJSON('{') || f.isJSON('[') }

// expand fills in the Fields of a JSON object or array. It counts them before it allocates any, and copies no value.
func (f *Field) expand() error {
	if !f.isContainer() || f.Fields != nil {
		return nil
	}
	n := 0
	for range items(f.Value) {
		n++
	}
	if *f.read += n; n > 0 && *f.read > MaxFields {
		return ErrTooMany
	}
	all := make([]Field, 0, n)
	for quoted, value := range items(f.Value) {
		child := Field{Value: value, read: f.read}
		if quoted == nil {
			child.Name = strconv.Itoa(len(all))
		} else if err := json.Unmarshal(quoted, &child.Name); err != nil {
			return err
		}
		all = append(all, child)
	}
	f.Fields = all
	return nil
}

// items yields the quoted names and the values of a valid JSON object, or nil and the elements of an array.
func items(container []byte) iter.Seq2[[]byte, []byte] {
	return func(yield func(name, value []byte) bool) {
		var name []byte
		start, depth, quoted := 1, 0, false
		for i := 1; i < len(container); i++ {
			switch c := container[i]; {
			case c == '\\':
				i++
			case c == '"':
				quoted = !quoted
			case quoted:
			case c == '{' || c == '[':
				depth++
			case depth > 0 && (c == '}' || c == ']'):
				depth--
			case depth > 0:
			case c == ':':
				name, start = container[start:i], i+1
			case c == ',' || c == '}' || c == ']':
				if value := bytes.TrimSpace(container[start:i]); len(value) == 0 || !yield(name, value) {
					return
				}
				start = i + 1
			}
		}
	}
}

// CheckPath returns an error for a path that is malformed or written in another syntax, and so would match nothing.
func CheckPath(path string) error {
	if strings.Contains("."+path+".", "..") || strings.TrimSpace(path) != path || strings.ContainsAny(path, "*,") ||
		strings.HasPrefix(path, "$.") || strings.HasPrefix(path, "/") || strings.Count(path, ".") >= MaxDepth {
		return fmt.Errorf(`%q is not a field: write names joined by dots, as in "data.object.id"`, path)
	}
	return nil
}

// below returns the rest of a path that starts with name, in any case, and whether the case matches too.
func below(path, name string) (rest string, ok, exact bool) {
	for i := range len(path) + 1 {
		if (i == len(path) || path[i] == '.') && strings.EqualFold(path[:i], name) {
			return path[min(i+1, len(path)):], true, path[:i] == name
		}
	}
	return "", false, false
}

// Text returns the value at path, or "" if it is absent or null. A number is returned as written. Readers disagree
// about a name that is repeated or differs in case, so both are errors, unless another case only repeats the value.
func (f *Field) Text(path string) (string, error) {
	f, err := f.at(path)
	if f == nil {
		return "", err
	}
	return f.text()
}

// at returns the field at path, or nil.
func (f *Field) at(path string) (_ *Field, err error) {
	for path != "" && f != nil {
		f, path, err = f.child(path)
	}
	return f, err
}

// child returns the field that path starts with, or nil, and the rest of the path.
func (f *Field) child(path string) (next *Field, nextPath string, err error) {
	if err := f.expand(); err != nil {
		return nil, "", err
	}
	var otherCase []*Field
	for i := range f.Fields {
		switch rest, ok, exact := below(path, f.Fields[i].Name); {
		case !ok:
		case rest != "" && f.read == nil && f.Fields[i].Fields == nil: // a form may have both "order" and "order.id"
		case !exact:
			otherCase = append(otherCase, &f.Fields[i])
		case next != nil:
			return nil, "", fmt.Errorf("%w: the field appears more than once", ErrAmbiguous)
		default:
			next, nextPath = &f.Fields[i], rest
		}
	}
	for _, other := range otherCase {
		if next == nil {
			return nil, "", ErrCase
		}
		if nextPath != "" || other.Fields != nil || !bytes.Equal(other.Value, next.Value) {
			return nil, "", fmt.Errorf("%w: the name also appears in a different case", ErrAmbiguous)
		}
	}
	return next, nextPath, nil
}

// Values returns every single value directly below f that has the name in any case.
func (f *Field) Values(name string) (values []string) {
	if f.expand() != nil {
		return nil
	}
	for i := range f.Fields {
		if strings.EqualFold(f.Fields[i].Name, name) {
			if value, err := f.Fields[i].text(); err == nil {
				values = append(values, value)
			}
		}
	}
	return values
}

func (f *Field) text() (string, error) {
	nested := f.isContainer()
	for _, child := range f.Fields {
		nested = nested || !strings.HasPrefix(child.Name, "@") // an attribute
	}
	switch {
	case nested:
		return "", errors.New("the field is not a single value")
	case f.isJSON('n'):
		return "", nil
	case !f.isJSON('"'):
		return string(f.Value), nil
	}
	var s string
	if err := json.Unmarshal(f.Value, &s); err != nil || strings.ContainsRune(s, utf8.RuneError) {
		return "", fmt.Errorf("%w: the value is not valid Unicode", ErrAmbiguous) // different values would decode alike
	}
	return s, nil
}
