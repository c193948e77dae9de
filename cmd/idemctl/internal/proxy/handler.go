package proxy

import (
	"cmp"
	"fmt"
	"log/slog"
	"net/http"
	"slices"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemhttp"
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
func NewHandler(g *idem.Guard, c *Config, log *slog.Logger, opts ...idemhttp.ProxyOption) (http.Handler, error) {
	writeProblem := c.writeProblem()
	opts = append(opts,
		idemhttp.ProxyLogger(log),
		idemhttp.ProxyErrorHandler(func(w http.ResponseWriter, r *http.Request, p *idemhttp.Problem, _ error) { writeProblem(w, r, p) }),
	)
	pages := newCrossOrigin(c.Origins)
	opts = append(opts, idemhttp.ProxyModifyResponse(func(res *http.Response) error {
		noteStream(res)
		if len(c.Origins) == 0 {
			return nil
		}
		return pages.dropSecondAnswer(res)
	}))
	f := &forwarder{
		mux: http.NewServeMux(), upstream: idemhttp.NewProxy(c.To, opts...), every: len(c.Routes) == 0,
		guard: g, keyHeaders: []string{idemhttp.HeaderKey}, hosts: hostWatch{guard: g, log: log},
	}
	slots := make(chan struct{}, parseSlots)
	for _, r := range c.routes() {
		if r.keyHeader != "" && !slices.Contains(f.keyHeaders, r.keyHeader) {
			f.keyHeaders = append(f.keyHeaders, r.keyHeader)
		}
		options := append(c.options(r), idemhttp.Logger(log), idemhttp.WithProblem(writeProblem), idemhttp.ParseSlots(slots))
		p, err := c.protect(&r, f, options, log)
		if err == nil {
			err = f.add(r, p)
		}
		if err == nil && r.Host() != "" {
			p.hosts, err = f.hosts.add(&r, p)
		}
		if err != nil {
			return nil, fmt.Errorf("route %s: %w", r.Pattern, err)
		}
	}
	if len(c.Origins) > 0 {
		return pages.handler(f), nil
	}
	return f, nil
}

// protect returns the handler of a route.
func (c *Config) protect(r *Route, f *forwarder, options []idemhttp.Option, log *slog.Logger) (*protected, error) {
	protect, err := idemhttp.New(f.guard, scopeFunc(cmp.Or(r.Scope, c.Scope), c.ScopeHeaderOf(*r)), options...)
	if err != nil {
		return nil, err
	}
	p := &protected{Handler: protect(f.upstream), about: c.describe(r)}
	if r.takesEvents() {
		p.Handler = logDetours(r, log, protect(asCompared(r, f.upstream)))
	}
	if !r.webhook.on {
		return p, nil
	}
	counts := newSignatureCounts(f.guard, r)
	p.Handler = counts.passing(p.Handler)
	if r.verified() {
		p.rejecter = c.newRejecter(*r, log)
		p.Handler = newVerifier(r, p.rejecter, counts, p.Handler)
	}
	return p, nil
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
		idemhttp.HandlerTimeout(c.Timeout), idemhttp.MissingKey(missing), idemhttp.FailOpen(c.FailOpen),
		idemhttp.Credentials(c.credentials(r)...),
		// A pattern that is edited must not make other requests of repeats: host and
		// path say where they go.
		idemhttp.Route(func(*http.Request) string { return r.Pattern }), idemhttp.CompareRoute(false),
	}, r.options...)
	if name := cmp.Or(r.Policy, c.Policy); name != "" {
		opts = append(opts, idemhttp.Policy(c.Policies[c.policyName(name)]))
	}
	if r.webhook.on {
		opts = append(opts, r.webhook.option())
	}
	if m := method(r.Pattern); m != "" {
		opts = append(opts, idemhttp.Methods(m))
	}
	return opts
}
