package proxy

import (
	"cmp"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemhttp"
	"github.com/idembolt/idem/internal/protocol/reqheader"
	"github.com/idembolt/idem/internal/revised"
)

const (
	// heldBytes is how much of a response is held back in memory: the default of idemhttp.
	heldBytes = 1 << 20
	// maxResponse is the most that may be kept of a response.
	maxResponse = 1 << 30
	// parseSlots is how many large bodies are compared at a time, of all routes.
	parseSlots = 2
)

// NewHandler forwards requests to the service, those of the routes under the
// protection of g. It writes a line to log for each that was refused or went wrong.
// The configuration must be valid.
func NewHandler(g *idem.Guard, c *Config, log *slog.Logger) (http.Handler, error) {
	writeProblem := c.writeProblem()
	opts := []idemhttp.ProxyOption{
		idemhttp.ProxyLogger(log),
		idemhttp.ProxyErrorHandler(func(w http.ResponseWriter, r *http.Request, p *idemhttp.Problem, _ error) { writeProblem(w, r, p) }),
	}
	pages := newCrossOrigin(c.Origins)
	if len(c.Origins) > 0 {
		opts = append(opts, idemhttp.ProxyModifyResponse(pages.dropSecondAnswer))
	}
	f := &forwarder{
		mux: http.NewServeMux(), upstream: idemhttp.NewProxy(c.To, opts...), every: len(c.Routes) == 0,
		guard: g, keyHeaders: []string{idemhttp.HeaderKey},
	}
	slots := make(chan struct{}, parseSlots)
	for _, r := range c.routes() {
		if r.keyHeader != "" && !slices.Contains(f.keyHeaders, r.keyHeader) {
			f.keyHeaders = append(f.keyHeaders, r.keyHeader)
		}
		options := append(c.options(r), idemhttp.Logger(log), idemhttp.WithProblem(writeProblem), idemhttp.ParseSlots(slots))
		protect, err := idemhttp.New(g, scopeFunc(cmp.Or(r.Scope, c.Scope), c.ScopeHeader), options...)
		if err != nil {
			return nil, fmt.Errorf("route %s: %w", r.Pattern, err)
		}
		h := protect(f.upstream)
		if r.compareAll {
			h = withAllWasField(h)
		}
		if err := register(f.mux, r.Pattern, protected{h}); err != nil {
			return nil, fmt.Errorf("route %s: %w", r.Pattern, err)
		}
	}
	if len(c.Origins) > 0 {
		return pages.handler(f), nil
	}
	return f, nil
}

// withAllWasField keeps the records replaying that 92833ef stored under "compare-fields: all".
func withAllWasField(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		next.ServeHTTP(w, r.WithContext(revised.WithAllWasField(r.Context())))
	})
}

// routes are those of the configuration, or the one that stands for every path.
func (c *Config) routes() []Route {
	if len(c.Routes) > 0 {
		return c.Routes
	}
	return []Route{{Pattern: "/"}}
}

// options are those of the middleware of a route that the configuration decides.
func (c *Config) options(r Route) []idemhttp.Option {
	missing := idemhttp.Require
	if c.Optional {
		missing = idemhttp.Allow
	}
	opts := append([]idemhttp.Option{
		idemhttp.Policy(c.Policies[c.policyName(cmp.Or(r.Policy, c.Policy))]), idemhttp.HandlerTimeout(c.Timeout), idemhttp.MissingKey(missing), idemhttp.FailOpen(c.FailOpen),
		idemhttp.Credentials(c.credentials()...),
		// A pattern that is edited must not make other requests of repeats: host and
		// path say where they go.
		idemhttp.Route(func(*http.Request) string { return r.Pattern }), idemhttp.CompareRoute(false),
	}, r.options...)
	if r.webhook.on {
		opts = append(opts, r.webhook.option())
	}
	if m := method(r.Pattern); m != "" {
		opts = append(opts, idemhttp.Methods(m))
	}
	return opts
}

// protected marks the handlers of routes, so that those that a ServeMux makes by
// itself, to redirect or refuse, are told from them.
type protected struct{ http.Handler }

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

func (f *forwarder) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if h, ok := f.match(r); ok && !(f.every && isGRPC(r)) {
		h.ServeHTTP(w, r)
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

// match finds the route of a request. Services differ in what they make of dots,
// doubled slashes, one at the end and parameters of a segment (/charges;v=1), so none of
// these leads past a route, and neither does the spelling of the host.
func (f *forwarder) match(r *http.Request) (protected, bool) {
	clean := cleanPath(r.URL.EscapedPath())
	bare := cleanPath(withoutParameters(clean))
	for _, p := range []string{clean, toggleSlash(clean), bare, toggleSlash(bare)} {
		decoded, err := url.PathUnescape(p)
		if err != nil {
			return protected{}, false
		}
		probe := &http.Request{Method: r.Method, Host: plainHost(r.Host), URL: &url.URL{Path: decoded, RawPath: p}}
		h, _ := f.mux.Handler(probe)
		if route, ok := h.(protected); ok {
			return route, true
		}
	}
	return protected{}, false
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
