package protocol

import (
	"bytes"
	"slices"
	"strings"
)

// BodyFormat is a syntax of bodies.
type BodyFormat string

// The formats that ParseBody reads. AsForm is URL-encoded or multipart.
const (
	AsJSON BodyFormat = "json"
	AsXML  BodyFormat = "xml"
	AsForm BodyFormat = "form"
)

// Known reports whether f is one of the formats.
func (f BodyFormat) Known() bool { return f == AsJSON || f == AsXML || f == AsForm }

// BodyFormatOf returns the format that data appears to have, or "". The boundary is as for ParseBody.
func BodyFormatOf(data []byte, boundary string) BodyFormat {
	switch data = trim(data); {
	case len(data) == 0:
		return ""
	case boundary != "" && bytes.HasPrefix(data, []byte("--"+boundary)):
		return AsForm
	case data[0] == '{', data[0] == '[':
		return AsJSON
	case data[0] == '<':
		return AsXML
	case bytes.ContainsRune(data, '=') && !bytes.ContainsFunc(data, func(r rune) bool { return r < ' ' }):
		return AsForm
	}
	return ""
}

func trim(data []byte) []byte { return bytes.Trim(bytes.TrimPrefix(data, []byte("\ufeff")), space) }

// LabeledFormat returns the format that a Content-Type in lower case announces. It returns "" if readers could disagree:
// for several types, or a character set in which ASCII bytes may mean something else. Malformed parameters are
// tolerated, because Alipay sends one.
func LabeledFormat(contentType string) BodyFormat {
	name, params, _ := strings.Cut(contentType, ";")
	for _, charset := range strings.Split(params, "charset")[1:] {
		if !extendsASCII(strings.TrimLeft(charset, `=" `)) {
			return ""
		}
	}
	switch name = strings.TrimSpace(name); {
	case strings.Contains(contentType, ","), strings.Contains(params, "urlencoded"):
		return ""
	case name == "application/json", strings.HasSuffix(name, "+json"):
		return AsJSON
	case name == "application/xml", name == "text/xml", strings.HasSuffix(name, "+xml"):
		return AsXML
	case name == "application/x-www-form-urlencoded", name == "multipart/form-data":
		return AsForm
	}
	return ""
}

func extendsASCII(charset string) bool {
	families := []string{"utf-8", "utf8", "us-ascii", "iso-8859-", "windows-125", "gb", "big5", "shift_jis", "euc-"}
	return slices.ContainsFunc(families, func(family string) bool { return strings.HasPrefix(charset, family) })
}
