package idemhttp

import (
	"context"
	"net/http"
	"net/url"
	"strings"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/input/runes"
)

// requestParts splits a request into what must not change between repeats, except for
// its caller and its headers, which exchange.input adds. The port of the
// host is left out: a service that was started again may have another one.
//
// It returns an error that matches errSpool if the body cannot be read back.
func (m *middleware) requestParts(ctx context.Context, r *http.Request, route string, body *spooled, c choice) (idem.Parts, error) {
	parts := make(idem.Parts, 0, 16)
	text := make([]byte, 0, 256) // of all of them: one allocation on a path that should be short
	add := func(name, value string) {
		from := len(text)
		text = append(text, value...)
		parts = append(parts, idem.Part{Name: name, Data: text[from:]})
	}
	add("method", r.Method)
	if m.compareRoute && route != "" {
		add("route", route)
	}
	if m.compareHost {
		add("host", hostName(r.Host))
	}
	add("path", r.URL.EscapedPath())
	add("query", chosenQuery(r.URL.RawQuery, c.queryChoice))
	return m.appendChosen(ctx, parts, r.Header, body, c)
}

// hostName returns the name in a host and port, as DNS compares it.
func hostName(host string) string {
	name := host
	if i := strings.LastIndexByte(host, ':'); i > strings.LastIndexByte(host, ']') {
		name = host[:i]
	}
	return runes.ToLower(strings.TrimSuffix(name, "."))
}

// canonicalQuery orders the parameters by name; the order of equal names has a
// meaning to some. A query that is not well formed is compared as it is.
func canonicalQuery(raw string) string {
	if isCanonicalQuery(raw) {
		return raw
	}
	q, err := url.ParseQuery(raw)
	if err != nil {
		return "?" + raw // cannot be the encoding of a well-formed one
	}
	return q.Encode()
}

// isCanonicalQuery reports whether raw is what parsing and encoding it would
// give, for queries without escapes: most need neither.
func isCanonicalQuery(raw string) bool {
	last := ""
	for raw != "" {
		pair, rest, more := strings.Cut(raw, "&")
		name, value, ok := strings.Cut(pair, "=")
		if !ok || name < last || more && rest == "" || !isUnreserved(name) || !isUnreserved(value) {
			return false
		}
		last, raw = name, rest
	}
	return true
}

// isUnreserved reports whether s holds only what no encoder of URLs escapes
// (RFC 3986).
func isUnreserved(s string) bool {
	for _, c := range []byte(s) {
		switch {
		case 'a' <= c && c <= 'z', 'A' <= c && c <= 'Z', '0' <= c && c <= '9', c == '-', c == '_', c == '.', c == '~':
		default:
			return false
		}
	}
	return true
}
