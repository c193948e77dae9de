package proxy

import (
	"net/http"
	"net/url"
	"strings"
)

// wildcard is a named parameter in the path of a route.
type wildcard struct {
	name    string
	segment int
	rest    bool // it also matches the segments that follow
}

var wildcardName = lazyRegexp(`^(?:[{:*]|<(?:\w+:)?)(` + paramName + `)`)

// wildcards lists the named parameters of a valid pattern, in any of its spellings.
func wildcards(pattern string) []wildcard {
	_, path := splitPattern(pattern)
	var all []wildcard
	for i, s := range strings.Split(path, "/") {
		if name := wildcardName().FindStringSubmatch(s); name != nil {
			all = append(all, wildcard{name[1], i, strings.HasSuffix(s, "...}") || restOfPath().MatchString(s)})
		}
	}
	return all
}

// withPathValues returns r with the values that the wildcards have in path, the escaped path that matched their route.
func withPathValues(r *http.Request, path string, wildcards []wildcard) *http.Request {
	if len(wildcards) == 0 {
		return r
	}
	r = r.WithContext(r.Context())
	segments := strings.Split(path, "/")[1:]
	for _, w := range wildcards {
		text := segments[w.segment]
		if w.rest {
			text = strings.Join(segments[w.segment:], "/")
		}
		value, _ := url.PathUnescape(text) // match has decoded the whole path
		r.SetPathValue(w.name, value)
	}
	return r
}
