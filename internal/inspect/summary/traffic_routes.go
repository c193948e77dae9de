package summary

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/idembolt/idem"
)

// Route is the sum of the counts of a route with one key source. BadSignatures counts only those since the last accepted request.
type Route struct {
	idem.RouteCounts
	Last      time.Time // the latest hour with counts
	FoundLast bool      // KeyFound of that hour
}

// CallsByRoute sums the routes of a history over a span. It sorts them by name.
func CallsByRoute(history []idem.HourCounts, span Span) []Route {
	var routes []Route
	index := make(map[[2]string]int)
	for _, hour := range history {
		if _, ok := span.period(hour.Hour); !ok {
			continue
		}
		for _, counts := range hour.Routes {
			if counts.BadSignatures == 0 || counts.KeyFound || counts.Keyless > 0 { // a request has passed the proxy's check
				endBadSignatures(routes, counts.Route)
			}
		}
		for _, counts := range hour.Routes {
			name := [2]string{counts.Route, counts.KeySource}
			if _, known := index[name]; !known {
				index[name] = len(routes)
				routes = append(routes, Route{RouteCounts: idem.RouteCounts{Route: counts.Route, KeySource: counts.KeySource}})
			}
			sum := &routes[index[name]]
			sum.KeyFound = sum.KeyFound || counts.KeyFound
			sum.Keyless += counts.Keyless
			sum.Mismatches += counts.Mismatches
			sum.BadSignatures += counts.BadSignatures
			sum.OtherHosts += counts.OtherHosts
			sum.OwnHost = sum.OwnHost || counts.OwnHost
			sum.Last, sum.FoundLast = hour.Hour, counts.KeyFound
		}
	}
	slices.SortFunc(routes, func(a, b Route) int {
		return cmp.Or(strings.Compare(a.Route, b.Route), strings.Compare(a.KeySource, b.KeySource))
	})
	return routes
}

func endBadSignatures(routes []Route, name string) {
	for i := range routes {
		if routes[i].Route == name {
			routes[i].BadSignatures = 0
		}
	}
}

// NeverKeyed reports whether no request had the key, and the route has not found one in another source since. Routes without
// a name may be unrelated, so they do not clear each other.
func (r Route) NeverKeyed(all []Route) bool {
	corrected := func(other Route) bool {
		return r.Route != "" && other.Route == r.Route && other.KeyFound && !other.Last.Before(r.Last)
	}
	return !r.KeyFound && !slices.ContainsFunc(all, corrected)
}
