package proxy

import (
	"net/http"
	"net/url"
	"slices"
	"strings"
)

// overrides are the method and paths by which some frameworks route a request instead of its own.
type overrides struct {
	method bool     // another method is requested
	paths  []string // escaped, and different from the request's
}

func (o overrides) none() bool { return !o.method && len(o.paths) == 0 }

// text is "" if there are none. It is a stored format.
func (o overrides) text() string {
	var b strings.Builder
	if o.method {
		b.WriteString("method\n")
	}
	for _, path := range slices.Sorted(slices.Values(o.paths)) {
		b.WriteString("path " + path + "\n")
	}
	return b.String()
}

func overridesOf(r *http.Request) overrides {
	var o overrides
	otherMethod := func(m string) bool { return !strings.EqualFold(m, r.Method) }
	for name, values := range r.Header {
		if name == "" || name[0] != 'X' {
			continue
		}
		switch http.CanonicalHeaderKey(strings.ReplaceAll(name, "_", "-")) { // CGI and WSGI do not distinguish the two
		case "X-Http-Method-Override", "X-Http-Method", "X-Method-Override":
			o.method = o.method || slices.ContainsFunc(values, otherMethod)
		case "X-Original-Url", "X-Rewrite-Url":
			for _, target := range values {
				if path := pathOf(target); path != r.URL.EscapedPath() {
					o.paths = append(o.paths, path)
				}
			}
		}
	}
	for pair := range strings.FieldsFuncSeq(r.URL.RawQuery, func(c rune) bool { return c == '&' || c == ';' }) {
		name, value, _ := strings.Cut(pair, "=")
		if name, _ = url.QueryUnescape(name); strings.EqualFold(name, "_method") || name == ".method" { // PHP reads "." as "_"
			o.method = o.method || otherMethod(value)
		}
	}
	return o
}

// pathOf returns the escaped path of a URL or request target, even a malformed one.
func pathOf(target string) string {
	path, _, _ := strings.Cut(target, "?")
	if scheme, rest, found := strings.Cut(path, "://"); found && !strings.Contains(scheme, "/") {
		_, path, _ = strings.Cut(rest, "/")
		return "/" + path
	}
	return path
}
