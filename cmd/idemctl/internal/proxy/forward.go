package proxy

import (
	"net"
	"net/http"
	"net/url"
	"path"
	"strings"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/protocol"
)

// protected marks the handlers of routes, so that those that a ServeMux makes by
// itself, to redirect or refuse, are told from them.
type protected struct {
	http.Handler
	about     protocol.Route
	rejecter  *rejecter  // nil unless the route verifies signatures
	hosts     *hostGroup // nil unless the route names a host
	wildcards []wildcard
	shape     shape
	postOnly  bool // a webhook whose pattern has no method: senders do not use PATCH
}

// forwarder sends each request to the middleware of its route, or past all of
// them. It uses its mux only to find the route: what is forwarded is the request
// as it came.
type forwarder struct {
	mux        *http.ServeMux
	hosts      hostWatch
	verified   []*protected
	upstream   http.Handler
	every      bool // no route is named
	guard      *idem.Guard
	keyHeaders []string // of all routes
}

// add sends the requests of a route to the handlers in p.
func (f *forwarder) add(r Route, p *protected) error {
	p.wildcards, p.shape, p.postOnly = wildcards(r.Pattern), shapeOf(r.Pattern), r.webhook.on && method(r.Pattern) == ""
	if r.verified() {
		f.verified = append(f.verified, p)
	}
	return register(f.mux, r.Pattern, p)
}

func (f *forwarder) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	m := matchIn(f.mux, r)
	f.hosts.observe(r, m.route)
	switch v := f.bypassed(r, m); {
	case v != nil:
		v.rejecter.reject(w, r, misaddressed)
	case m.route == nil, f.every && isGRPC(r):
		protocol.CountUnrouted(f.guard, r, f.keyHeaders...)
		f.upstream.ServeHTTP(w, r)
	default:
		m.route.ServeHTTP(w, withPathValues(m.described(r), m.path, m.route.wildcards))
	}
}

// match is the route of a request, or nil, and the spelling of the escaped path that matched.
type match struct {
	route *protected
	path  string
}

// described returns r with what the middleware needs to know about it.
func (m match) described(r *http.Request) *http.Request {
	d := protocol.Proxied{Route: m.route.about}
	if d.Route == (protocol.Route{}) {
		return r
	}
	if d.TakesEvents && !m.direct(r) {
		d.Detour, d.Overrides = true, overridesOf(r).text()
	}
	if d.TakesEvents && !d.AnyPath {
		d.Spellings = spellings(m.path, r.URL.EscapedPath())
	}
	return r.WithContext(protocol.WithProxied(r.Context(), d))
}

// direct reports whether every router would send the request to the route that it matched.
func (m match) direct(r *http.Request) bool {
	return m.path == r.URL.EscapedPath() && m.route.shape.escapedAlike(m.path) && overridesOf(r).none() &&
		(!m.route.postOnly || r.Method != http.MethodPatch)
}

// isGRPC reports whether a request is a call of gRPC: a POST whose answer is in its
// trailers, and often a stream in both directions, which cannot be repeated. gRPC-Web is
// not: its answers are whole bodies.
func isGRPC(r *http.Request) bool {
	name, _, _ := strings.Cut(r.Header.Get("Content-Type"), ";")
	return r.ProtoMajor == 2 && (name == "application/grpc" || strings.HasPrefix(name, "application/grpc+"))
}

// matchIn finds the route of a request. Services differ in what they make of dots,
// doubled slashes, one at the end and parameters of a segment (/charges;v=1), so none of
// these leads past a route, and neither does the spelling of the host.
func matchIn(mux *http.ServeMux, r *http.Request) match {
	clean := cleanPath(r.URL.EscapedPath())
	bare := cleanPath(withoutParameters(clean))
	for _, p := range []string{clean, toggleSlash(clean), bare, toggleSlash(bare)} {
		decoded, err := url.PathUnescape(p)
		if err != nil {
			return match{}
		}
		probe := &http.Request{Method: r.Method, Host: plainHost(r.Host), URL: &url.URL{Path: decoded, RawPath: p}}
		h, _ := mux.Handler(probe)
		if route, ok := h.(*protected); ok {
			return match{route, p}
		}
	}
	return match{}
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
