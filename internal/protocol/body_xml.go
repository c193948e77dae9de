package protocol

import (
	"bytes"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/idembolt/idem/internal/input/fields"
)

var errXML = errors.New("the XML is malformed")

// parseXML returns the root element. Names lose their namespace, attributes are fields named "@name", and text is
// trimmed. Entities declared in a DTD are never expanded: using one is an error.
func parseXML(data []byte, lenient bool) (*fields.Field, error) {
	data = asUTF8(data)
	var masked []byte
	if lenient {
		masked = mask(data)
	}
	if masked != nil {
		data = masked
	}
	d := xml.NewDecoder(bytes.NewReader(data))
	d.CharsetReader = func(_ string, r io.Reader) (io.Reader, error) { return r, nil }
	open := []fields.Field{{}} // the document, then the unclosed elements
	for count := 0; ; {
		// The decoder allocates all attributes of an element before it returns any.
		rest := data[d.InputOffset():]
		if count+fieldsInTag(rest) > fields.MaxFields {
			return nil, fields.ErrTooMany
		}
		token, err := d.Token()
		top := &open[len(open)-1]
		if errors.Is(err, io.EOF) && len(top.Fields) == 1 {
			return &top.Fields[0], nil
		}
		if err != nil {
			return nil, errXML
		}
		if masked != nil {
			token = unmaskToken(token, bytes.HasPrefix(rest, []byte("<![CDATA[")))
		}
		switch t := token.(type) {
		case xml.StartElement:
			count += 1 + len(t.Attr)
			if len(open) > fields.MaxDepth {
				return nil, fmt.Errorf("the XML is nested more than %d levels deep", fields.MaxDepth)
			}
			open = append(open, element(t))
		case xml.CharData:
			top.Value = append(top.Value, t...)
		case xml.EndElement:
			top.Value = bytes.Trim(top.Value, space)
			open = open[:len(open)-1]
			parent := &open[len(open)-1]
			parent.Fields = append(parent.Fields, *top)
		}
	}
}

// fieldsInTag counts the element and the attributes of the start tag at the beginning of data, if there is one.
func fieldsInTag(data []byte) int {
	if len(data) < 2 || data[0] != '<' || strings.IndexByte("/?!", data[1]) >= 0 {
		return 0
	}
	for n := 1; ; n++ {
		i := bytes.IndexAny(data, `"'>`)
		if i < 0 || data[i] == '>' {
			return n
		}
		_, data, _ = bytes.Cut(data[i+1:], data[i:i+1])
	}
}

func element(start xml.StartElement) fields.Field {
	f := fields.Field{Name: start.Name.Local}
	f.Fields = slices.Grow(f.Fields, len(start.Attr))
	for _, a := range start.Attr {
		f.Fields = append(f.Fields, fields.Field{Name: "@" + a.Name.Local, Value: []byte(a.Value)})
	}
	return f
}

// asUTF8 reads other character sets, such as GBK, as Latin-1: ASCII is unchanged and different values stay different.
func asUTF8(data []byte) []byte {
	if utf8.Valid(data) {
		return data
	}
	wide := make([]byte, 0, 2*len(data))
	for _, b := range data {
		wide = utf8.AppendRune(wide, rune(b))
	}
	return wide
}
