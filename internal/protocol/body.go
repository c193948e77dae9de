package protocol

import (
	"bytes"
	"errors"
	"io"
	"mime/multipart"
	"net/url"
	"slices"
	"strings"

	"github.com/idembolt/idem/internal/input/fields"
)

// This file parses the body of a webhook or of its response: JSON, XML, a URL-encoded form or a multipart form.
// Stored keys and fingerprints depend on these rules. Errors never quote the body.

const space = " \t\r\n"

// ParseBody recognizes the format by content. Signatures do not cover Content-Type, so trusting it would let a relabeled
// copy of a signed event yield another key. The boundary is that of a multipart body, otherwise "".
func ParseBody(data []byte, boundary string) (*fields.Field, error) {
	return NamedByRFC7578.ParseBody(data, boundary)
}

// ParseBodyLeniently is ParseBody, except that XML values keep the characters that XML forbids, such as the
// control characters that WeChat passes on. Parse must continue to reject those, because stored
// keys and fingerprints were derived from such a body's being unreadable.
func ParseBodyLeniently(data []byte, boundary string) (*fields.Field, error) {
	return parse(data, boundary, true, NamedByRFC7578)
}

func parse(data []byte, boundary string, lenient bool, naming PartNaming) (*fields.Field, error) {
	format := BodyFormatOf(data, boundary)
	switch data = trim(data); {
	case len(data) == 0:
		return &fields.Field{}, nil
	case boundary != "" && bytes.HasPrefix(data, []byte("--"+boundary)):
		return parseMultipart(data, boundary, naming)
	case boundary != "": // a preamble could be a document with another id
		return nil, errMultipart
	case format == AsJSON:
		return fields.JSON(data)
	case format == AsXML:
		return parseXML(data, lenient)
	case format == AsForm:
		return ParseForm(string(data))
	}
	return nil, errors.New("the body is not JSON, XML or a form")
}

// ParseForm parses a URL-encoded form or query. Values are bytes in the sender's character set. Unlike url.ParseQuery, it
// accepts a stray semicolon or percent sign, which must not cause an event to be lost.
func ParseForm(text string) (*fields.Field, error) {
	pairs, n := strings.FieldsFuncSeq(text, func(r rune) bool { return r == '&' }), 0
	for range pairs {
		if n++; n > fields.MaxFields {
			return nil, fields.ErrTooMany
		}
	}
	doc := &fields.Field{Fields: slices.Grow([]fields.Field(nil), n)}
	for pair := range pairs {
		name, value, _ := strings.Cut(pair, "=")
		doc.Fields = append(doc.Fields, fields.Field{Name: unescape(name), Value: []byte(unescape(value))})
	}
	return doc, nil
}

func unescape(s string) string {
	if plain, err := url.QueryUnescape(s); err == nil {
		return plain
	}
	return s
}

var errMultipart = errors.New("the multipart body is malformed")

// TooManyParameters reports whether a header of a part must not be parsed. mime.ParseMediaType
// builds a map that is many times the size of the header.
func TooManyParameters(part *multipart.Part, header string) bool {
	return strings.Count(part.Header.Get(header), ";") > fields.MaxFields
}

func parseMultipart(data []byte, boundary string, naming PartNaming) (*fields.Field, error) {
	doc, r := &fields.Field{}, multipart.NewReader(bytes.NewReader(data), boundary)
	values := bytes.NewBuffer(make([]byte, 0, len(data)+bytes.MinRead)) // of all parts
	for len(doc.Fields) <= fields.MaxFields {
		part, err := r.NextPart()
		if err == io.EOF { //nolint:errorlint // a wrapped EOF means a truncated body
			return doc, nil
		}
		if err != nil {
			return nil, errMultipart
		}
		if TooManyParameters(part, "Content-Disposition") {
			return nil, fields.ErrTooMany
		}
		start := values.Len()
		if _, err := values.ReadFrom(part); err != nil {
			return nil, errMultipart
		}
		name, file := naming.Names(part)
		f := fields.Field{Name: name, Value: slices.Clip(values.Bytes()[start:])}
		if file != "" {
			f.Fields = []fields.Field{{Name: "@filename", Value: []byte(file)}}
		}
		doc.Fields = append(doc.Fields, f)
	}
	return nil, fields.ErrTooMany
}
