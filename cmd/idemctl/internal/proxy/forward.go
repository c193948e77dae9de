package proxy

import (
	"net"
	"net/http"
	"net/url"
	"path"
	"strings"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/protocol/reqheader"
)

// protected marks the handlers of routes, so that those that a ServeMux makes by
// itself, to redirect or refuse, are told from them.
type protected struct {
	http.Handler
	wildcards []wildcard
}

// forwarder sends each request to the middleware of its route, or past all of
// them. It uses its mux only to find the route: what is forwarded is the request
// as it came.
type forwarder struct {
	mux        *http.ServeMux
	upstream   http.Handler
	every      bool // no route is named
	guard      *idem.Guard
	keyHeaders []string // of all routes
}

// add sends the requests of a route to h.
func (f *forwarder) add(r Route, h http.Handler) error {
	return register(f.mux, r.Pattern, protected{h, wildcards(r.Pattern)})
}

func (f *forwarder) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if h, path, ok := f.match(r); ok && !(f.every && isGRPC(r)) {
		h.ServeHTTP(w, withPathValues(r, path, h.wildcards))
		return
	}
	reqheader.CountUnrouted(f.guard, r, f.keyHeaders...)
	f.upstream.ServeHTTP(w, r)
}

// isGRPC reports whether a request is a call of gRPC: a POST whose answer is in its
// trailers, and often a stream in both directions, which cannot be repeated. gRPC-Web is
// not: its answers are whole bodies.
func isGRPC(r *http.Request) bool {
	name, _, _ := strings.Cut(r.Header.Get("Content-Type"), ";")
	return r.ProtoMajor == 2 && (name == "application/grpc" || strings.HasPrefix(name, "application/grpc+"))
}

// match finds the route of a request, and the spelling of its path that matched. Services differ in what they make of dots,
// doubled slashes, one at the end and parameters of a segment (/charges;v=1), so none of
// these leads past a route, and neither does the spelling of the host.
func (f *forwarder) match(r *http.Request) (protected, string, bool) {
	clean := cleanPath(r.URL.EscapedPath())
	bare := cleanPath(withoutParameters(clean))
	for _, p := range []string{clean, toggleSlash(clean), bare, toggleSlash(bare)} {
		decoded, err := url.PathUnescape(p)
		if err != nil {
			return protected{}, "", false
		}
		probe := &http.Request{Method: r.Method, Host: plainHost(r.Host), URL: &url.URL{Path: decoded, RawPath: p}}
		h, _ := f.mux.Handler(probe)
		if route, ok := h.(protected); ok {
			return route, p, true
		}
	}
	return protected{}, "", false
}

// plainHost writes a host as routes do: in lower case, without a port or a dot at the end.
func plainHost(host string) string {
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	return strings.ToLower(strings.TrimSuffix(host, "."))
}

// withoutParameters takes the parameters of RFC 3986 off the segments of an escaped path.
func withoutParameters(p string) string {
	segments := strings.Split(p, "/")
	for i, s := range segments {
		segments[i], _, _ = strings.Cut(s, ";")
	}
	return strings.Join(segments, "/")
}

var escapedDots = strings.NewReplacer("%2e", ".", "%2E", ".")

// cleanPath resolves dots and doubled slashes in an escaped path, and keeps a
// slash at its end.
func cleanPath(p string) string {
	p = escapedDots.Replace(p)
	clean := path.Clean("/" + p)
	if strings.HasSuffix(p, "/") && clean != "/" {
		clean += "/"
	}
	return clean
}

func toggleSlash(p string) string {
	if rest, found := strings.CutSuffix(p, "/"); found && rest != "" {
		return rest
	}
	return strings.TrimSuffix(p, "/") + "/"
}
