package proxy

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
)

const paramName = `[\pL_][\pL\d_]*`

// lazyRegexp compiles at the first use, so that other commands do not pay for it when they start.
func lazyRegexp(expr string) func() *regexp.Regexp {
	return sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(expr) })
}

// The path segments of Express, Rails, Flask and Django, which http.ServeMux would match literally.
var (
	oneSegment = lazyRegexp(`^(:` + paramName + `(\(\.:format\))?|<((int|float|str|string|slug|uuid):)?` + paramName + `>)$`)
	restOfPath = lazyRegexp(`^(\*\*?|\*` + paramName + `(\(\.:format\))?|<path:` + paramName + `>)$`)
	// otherSyntax is the rest: optional and partial parameters, globs and regular expressions. Segments
	// such as items:batch, $batch and Products(1) are literal.
	otherSyntax = lazyRegexp(`(^|[-.@(]):|[*<>?#^|\\]|^\[|[.\]]\+|[($,]$`)
	// trailingWord is a setting, a method or a second path after the path.
	trailingWord = lazyRegexp(`\s($|/|\S+=|(GET|POST|PATCH|PUT|DELETE)$)`)
	hostName     = lazyRegexp(`^([\w-]+(\.[\w-]+)*|\[?[\da-f]*:[\da-f]*:[\da-f:.]*\]?)?$`)
)

// splitPattern returns the host in lower case, and the path without its leading slash.
func splitPattern(pattern string) (host, path string) {
	host, path, _ = strings.Cut(strings.TrimLeft(pattern[len(method(pattern)):], blanks), "/")
	return strings.ToLower(host), path
}

// Host returns the host that the route is limited to, or "".
func (r *Route) Host() string {
	host, _ := splitPattern(r.Pattern)
	return host
}

// muxPattern translates a route into the syntax of http.ServeMux. It rejects a route that the mux would accept
// but not match as its author expects.
func muxPattern(pattern string) (string, error) {
	host, path := splitPattern(pattern)
	switch {
	case !hostName().MatchString(host), host == "get", slices.Contains(protectable(), strings.ToUpper(host)):
		return "", fmt.Errorf("%q is not a host: write POST /charges or POST api.example.com/charges, with one method and no scheme, port or wildcard", host)
	case trailingWord().MatchString(path):
		return "", errors.New("text follows the path: write POST /charges, or with settings POST /charges: {policy: payments}")
	case cleanPath("/"+path) != escapedDots.Replace("/"+path):
		return "", fmt.Errorf("the path never matches: write %s", cleanPath("/"+path))
	}
	segments := strings.Split(path, "/")
	for i, s := range segments {
		switch {
		case oneSegment().MatchString(s):
			segments[i] = fmt.Sprintf("{_%d}", i)
		case restOfPath().MatchString(s) && i == len(segments)-1:
			segments[i] = fmt.Sprintf("{_%d...}", i)
		case strings.HasSuffix(s, "(.:format)"):
			return "", fmt.Errorf("a format cannot be optional: write one route that ends in /%s and another for each format, such as /%[1]s.json", strings.TrimSuffix(s, "(.:format)"))
		case otherSyntax().MatchString(s), strings.Contains(s, "{") && strings.Contains(s, ":"):
			return "", fmt.Errorf("%q is not supported: write {id} for one whole segment or {rest...} for the rest of the path, "+
				"as in /orders/{id}/pay, without a query; percent-encode literal punctuation (%%3A for a colon)", s)
		}
	}
	return strings.TrimPrefix(method(pattern)+" ", " ") + host + "/" + strings.Join(segments, "/"), nil
}
