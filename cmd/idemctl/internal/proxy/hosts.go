package proxy

import (
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"sync/atomic"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/core/history"
	"github.com/idembolt/idem/internal/private"
)

// hostWatch reports the requests that miss a route only by their host, as all do behind a gateway that rewrites Host.
type hostWatch struct {
	guard  *idem.Guard
	log    *slog.Logger
	muxes  []*http.ServeMux // of the routes without their hosts; several if those patterns conflict
	groups map[string]*hostGroup
}

// hostGroup stands for the routes that differ only in their host.
type hostGroup struct {
	guard   *idem.Guard
	pattern string // with * for the host
	missed  atomic.Int64
	found   atomic.Bool // the store knows that the latest request matched
}

// add watches a route that names a host, and returns its group.
func (h *hostWatch) add(r *Route, p *protected) (*hostGroup, error) {
	_, path := splitPattern(r.Pattern)
	prefix := strings.TrimPrefix(method(r.Pattern)+" ", " ")
	pattern := prefix + "/" + path
	if g, known := h.groups[pattern]; known {
		return g, nil
	}
	g := &hostGroup{guard: h.guard, pattern: prefix + "*/" + path}
	if h.groups == nil {
		h.groups = make(map[string]*hostGroup)
	}
	h.groups[pattern] = g
	for _, mux := range h.muxes {
		if register(mux, pattern, p) == nil {
			return g, nil
		}
	}
	mux := http.NewServeMux()
	h.muxes = append(h.muxes, mux)
	return g, register(mux, pattern, p)
}

// observe takes every request, with the route that it has matched or nil.
func (h *hostWatch) observe(r *http.Request, route *protected) {
	if route != nil {
		if g := route.hosts; g != nil && g.protects(r) && !g.found.Swap(true) {
			g.count(history.KeyFound)
		}
		return
	}
	for _, mux := range h.muxes {
		if near := matchIn(mux, r).route; near != nil && near.hosts.protects(r) {
			h.miss(near.hosts, r)
			return
		}
	}
}

// miss counts a request, and logs the 1st, 10th, 100th and so on.
func (h *hostWatch) miss(g *hostGroup, r *http.Request) {
	g.count(history.OtherHost)
	g.found.Store(false)
	if total := g.missed.Add(1); isPowerOfTen(total) {
		h.log.Warn("request missed its route only because of the host, so it is not deduplicated: "+
			"have the gateway pass the original host (nginx: proxy_set_header Host $http_host), or add a route for this one",
			"route", g.pattern, "host", fmt.Sprintf("%.253s", plainHost(r.Host)), "total", total)
	}
}

// protects reports whether the routes protect the method of a request that matches them.
func (g *hostGroup) protects(r *http.Request) bool {
	return r.Method == method(g.pattern) || r.Method == http.MethodPost || r.Method == http.MethodPatch
}

func (g *hostGroup) count(fact history.RouteFact) {
	private.CountRoute(g.guard, history.NewRoute(g.pattern, ""), fact, nil)
}
