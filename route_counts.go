package idem

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/idembolt/idem/internal/convention/routecount"
)

// RouteCounts report whether an HTTP route with an optional key, or a webhook, protects its requests. The requests are also
// in the counts of calls.
type RouteCounts struct {
	// Route is the result of idemhttp.Route, truncated if it is long. It is "" if the router names none, and "*" for the
	// routes of a middleware beyond its first 100.
	Route string `json:"route"`
	// KeySource names the header or the fields that hold the key.
	KeySource string `json:"key_source"`
	// KeyFound reports that a request had its key.
	KeyFound bool `json:"key_found"`
	// Keyless is the number of requests that passed without a key.
	Keyless uint64 `json:"keyless"`
	// Mismatches is the number of webhook deliveries that were rejected because their key was used with other content.
	Mismatches uint64 `json:"mismatches"`
	// BadSignatures is the number of signed requests that the proxy has rejected since the last one that it accepted in this hour.
	// They are not in the counts of calls.
	BadSignatures uint64 `json:"bad_signatures,omitempty"`
}

const (
	// routePrefix begins the name of a route in hourCounts. No scope contains it.
	routePrefix = "/"
	// hourRouteBytes is the part of hourBytes that routes may take.
	hourRouteBytes = hourBytes / 2
	// routeKindBit marks the stored event kinds of a route, so that builds that know no routes do not add them to the calls.
	routeKindBit = 0x80
)

func isRoute(name string) bool { return strings.HasPrefix(name, routePrefix) }

// countRoute passes an event of package routecount to the store. The event has an error if a warning is due.
func (g *Guard) countRoute(e Event) {
	if g.recorder != nil {
		g.recorder.RecordEvent(e)
	}
	if g.settings.logger != nil && e.Err != nil {
		g.settings.logger.Warn("idem", "warning", e.Err.Error())
	}
}

func (h hourCounts) recordRoute(e *Event) {
	name := routePrefix + e.Key.ID
	if _, known := h[name]; known || len(h) < 2*countedScopes { // scopes take at most half
		h.endSeries(name, e.Kind == EventReleased)
		h.of(name).Events[e.Kind]++
	}
}

// endSeries forgets the bad signatures of a route if a later request has passed.
func (h hourCounts) endSeries(name string, passed bool) {
	if passed && isRoute(name) {
		delete(h[name].Events, EventRejected)
	}
}

// appendRoutes appends the stored form of the routes that have room, those with the most unprotected or rejected requests first.
func (h hourCounts) appendRoutes(b []byte) []byte {
	var names []string
	for name := range h {
		if isRoute(name) {
			names = append(names, name)
		}
	}
	weight := func(name string) uint64 {
		events := h[name].Events
		return events[EventUnprotected] + events[EventMismatch] + events[EventRejected]
	}
	slices.SortFunc(names, func(a, b string) int { return cmp.Or(cmp.Compare(weight(b), weight(a)), strings.Compare(a, b)) })
	for _, name := range names {
		marked := make(map[EventKind]uint64)
		for kind, n := range h[name].Events {
			marked[kind|routeKindBit] = n
		}
		if enc := (CallCounts{Events: marked}).append(appendText(nil, name)); len(b)+len(enc) <= hourRouteBytes {
			b = append(b, enc...)
		}
	}
	return b
}

// takeRoutes removes the routes, so that only scopes remain, and returns them.
func (h hourCounts) takeRoutes() (routes []RouteCounts) {
	for _, name := range slices.Sorted(maps.Keys(h)) {
		id, found := strings.CutPrefix(name, routePrefix)
		if !found {
			continue
		}
		events := h[name].Events
		delete(h, name)
		if route, source, ok := routecount.Split(id); ok && len(events) > 0 {
			routes = append(routes, RouteCounts{
				Route: route, KeySource: source,
				KeyFound: events[EventExecuted] > 0, Keyless: events[EventUnprotected], Mismatches: events[EventMismatch],
				BadSignatures: events[EventRejected],
			})
		}
	}
	return routes
}
