package idemhttp

import (
	"mime"
	"net/http"
	"strings"

	"github.com/idembolt/idem/internal/input/runes"
)

// form is how a body is compared.
type form int

const (
	asBytes form = iota
	asJSON
	asFields    // application/x-www-form-urlencoded
	asMultipart // multipart/*
)

// content is what the headers of a request say of its body.
type content struct {
	form  form
	media string // the canonical type, without what means nothing in this form
	// raw is the type where the body is compared byte by byte: all that was said.
	raw      string
	boundary string // of asMultipart
}

// contentOf reads Content-Type and Content-Encoding. Of several lines a service may go
// by another one than the first, so that all of them count and nothing is parsed.
func contentOf(h http.Header) content {
	const plainJSON = "application/json"
	types, encodings := h["Content-Type"], h["Content-Encoding"]
	if len(types) == 1 && types[0] == plainJSON && len(encodings) == 0 { // most requests need no parsing
		return content{form: asJSON, media: plainJSON, raw: plainJSON}
	}
	c := content{raw: strings.Join(types, "\n")}
	name, params, err := mime.ParseMediaType(c.raw)
	if err == nil && len(types) == 1 {
		if charset, ok := params["charset"]; ok {
			params["charset"] = runes.ToLower(charset)
		}
		if formatted := mime.FormatMediaType(name, params); formatted != "" {
			c.raw = formatted
		}
		c.parse(name, params)
	}
	if encoding := runes.ToLower(strings.Join(encodings, "\n")); encoding != "" {
		c.form, c.raw = asBytes, c.raw+"\n\n"+encoding
	}
	return c
}

// parse decides by a type that is well formed how the body is compared.
func (c *content) parse(name string, params map[string]string) {
	form := asBytes
	switch {
	case name == "application/json", strings.HasSuffix(name, "+json"):
		form = asJSON
		delete(params, "charset") // means nothing for JSON (RFC 8259)
	case name == "application/x-www-form-urlencoded":
		form = asFields
	case strings.HasPrefix(name, "multipart/") && params["boundary"] != "":
		form, c.boundary = asMultipart, params["boundary"]
		delete(params, "boundary") // is another one for every try
	}
	if c.media = mime.FormatMediaType(name, params); c.media != "" {
		c.form = form
	}
}
