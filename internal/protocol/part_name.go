package protocol

import (
	"mime"
	"mime/multipart"
	"net/url"
	"path/filepath"
	"strings"
	"unicode"

	"github.com/idembolt/idem/internal/input/fields"
)

// PartNaming is a rule that reads the names in the Content-Disposition of a multipart part. They
// reach stored keys and fingerprints, so they must not come from Part.FormName and Part.FileName,
// whose rules change with Go.
type PartNaming int

const (
	// NamedByRFC7578 is the rule of all new records, and that of Go 1.27. It reads the parameters
	// name, filename and filename*, and only checks the syntax of the others.
	NamedByRFC7578 PartNaming = iota
	// NamedByRFC2231 is the rule of Go 1.26. It also reads name* and continued parameters, and
	// finds no names if any parameter has two values.
	NamedByRFC2231
)

// ParseBody is the function ParseBody under this rule.
func (n PartNaming) ParseBody(data []byte, boundary string) (*fields.Field, error) {
	return parse(data, boundary, false, n)
}

// Names returns the form name of a part and the base name of its file. Either can be empty.
func (n PartNaming) Names(part *multipart.Part) (name, file string) {
	header := part.Header.Get("Content-Disposition")
	kind, _, _ := strings.Cut(header, ";")
	parameters := header[len(kind):]
	kind, _, err := mime.ParseMediaType(kind)
	if err != nil {
		return "", ""
	}
	if n == NamedByRFC2231 {
		_, all, _ := mime.ParseMediaType(header) // a malformed header has no parameters
		name, file = all["name"], all["filename"]
	} else {
		name, file = namesIn(parameters)
	}
	if kind != "form-data" {
		name = ""
	}
	if file != "" {
		file = filepath.Base(file)
	}
	return name, file
}

// namesIn returns no names if the parameters are malformed, or give two values for one that it reads.
func namesIn(parameters string) (name, file string) {
	read := make(map[string]string, 3)
	for rest := strings.TrimSpace(parameters); rest != "" && rest != ";"; rest = skipSpace(rest) {
		var key, value string
		if key, value, rest = cutParameter(rest); key == "" {
			return "", ""
		}
		if key = strings.ToLower(key); key != "name" && key != "filename" && key != "filename*" {
			continue
		}
		if earlier, repeated := read[key]; repeated && earlier != value {
			return "", ""
		}
		read[key] = value
	}
	if pieces := strings.SplitN(read["filename*"], "'", 3); len(pieces) == 3 { // charset, language, text
		charset := strings.ToLower(pieces[0])
		if file, err := url.PathUnescape(pieces[2]); err == nil && (charset == "utf-8" || charset == "us-ascii") {
			return read["name"], file
		}
	}
	return read["name"], read["filename"]
}

// specials are the tspecials of RFC 2045.
const specials = `()<>@,;:\"/[]?=`

// cutParameter reads "; key=value". The key is empty if s begins otherwise.
func cutParameter(s string) (key, value, rest string) {
	rest, hasSemicolon := strings.CutPrefix(s, ";")
	key, rest = cutToken(skipSpace(rest))
	rest, hasEquals := strings.CutPrefix(skipSpace(rest), "=")
	if !hasSemicolon || !hasEquals {
		return "", "", ""
	}
	rest, quoted := strings.CutPrefix(skipSpace(rest), `"`)
	if !quoted {
		if value, rest = cutToken(rest); value == "" {
			return "", "", ""
		}
		return key, value, rest
	}
	var text strings.Builder
	for i := 0; i < len(rest) && rest[i] != '\r' && rest[i] != '\n'; i++ {
		if rest[i] == '"' {
			return key, text.String(), rest[i+1:]
		}
		if rest[i] == '\\' && i+1 < len(rest) && strings.IndexByte(specials, rest[i+1]) >= 0 {
			i++ // any other backslash is literal, as in a Windows path
		}
		text.WriteByte(rest[i])
	}
	return "", "", ""
}

func cutToken(s string) (token, rest string) {
	rest = strings.TrimLeftFunc(s, func(r rune) bool { return r > ' ' && r <= '~' && !strings.ContainsRune(specials, r) })
	return s[:len(s)-len(rest)], rest
}

func skipSpace(s string) string { return strings.TrimLeftFunc(s, unicode.IsSpace) }
