// Package charset turns the bytes of a file into UTF-8. It never guesses: a byte order mark decides
// the encoding, and otherwise the user does.
package charset

import (
	"bytes"
	"io"
	"strings"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/htmlindex"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// The names of the encodings that a byte order mark can announce.
const (
	UTF8    = "utf-8"
	utf16LE = "utf-16le"
	utf16BE = "utf-16be"
)

const mark = "\uFEFF"

// Lookup returns the canonical name of an encoding of the WHATWG Encoding Standard. Like other
// keywords, a name may have an underscore for a hyphen.
func Lookup(name string) (canonical string, ok bool) {
	e, err := htmlindex.Get(name)
	if err != nil {
		e, err = htmlindex.Get(strings.ReplaceAll(name, "_", "-"))
	}
	if err != nil {
		return "", false
	}
	canonical, err = htmlindex.Name(e)
	if canonical == "gbk" { // its decoder lacks the characters of four bytes
		canonical = "gb18030"
	}
	return canonical, err == nil
}

// named returns the encoding with a name from Lookup, or UTF-8 for "". It leaves invalid UTF-8 as
// it is, because the lines of a list are bytes.
func named(name string) encoding.Encoding {
	if e, err := htmlindex.Get(name); err == nil && name != UTF8 {
		return e
	}
	return encoding.Nop
}

// Marked returns the encoding that a byte order mark at the start of data announces, or "".
func Marked(data []byte) string {
	switch {
	case bytes.HasPrefix(data, []byte(mark)):
		return UTF8
	case bytes.HasPrefix(data, []byte("\xff\xfe")):
		return utf16LE
	case bytes.HasPrefix(data, []byte("\xfe\xff")):
		return utf16BE
	}
	return ""
}

// NewReader decodes r, whose encoding has a name from Lookup, or "" for UTF-8. A byte order mark
// overrides the name, and is removed. UTF-8 passes unchecked, and bytes that are invalid in any
// other encoding become U+FFFD.
func NewReader(r io.Reader, name string) io.Reader {
	return transform.NewReader(r, unicode.BOMOverride(named(name).NewDecoder()))
}

// Text returns a file's content as UTF-8 without a byte order mark. It decodes UTF-16 that has one,
// as Windows PowerShell writes it. Anything else is unchanged, including malformed UTF-16, which
// may be a binary value.
func Text(data []byte) []byte {
	name := Marked(data)
	if name == "" {
		return data
	}
	text, _, err := transform.Bytes(unicode.BOMOverride(transform.Nop), data)
	if err != nil {
		return data
	}
	again, err := named(name).NewEncoder().Bytes(append([]byte(mark), text...))
	if err != nil || !bytes.Equal(again, data) {
		return data
	}
	return text
}
