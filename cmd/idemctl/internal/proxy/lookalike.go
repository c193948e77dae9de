package proxy

import (
	"net/http"
	"slices"
)

// bypassed returns a verified route to which the service might send the request, although it matched another route or none.
func (f *forwarder) bypassed(r *http.Request, m match) *protected {
	if len(f.verified) == 0 {
		return nil
	}
	o := overridesOf(r)
	var all [][]string
	for _, path := range append(o.paths, r.URL.EscapedPath()) {
		all = append(all, readings(path)...)
	}
	reads := r.Method == http.MethodGet || r.Method == http.MethodHead || r.Method == http.MethodOptions
	if reads && r.ContentLength == 0 && !o.method { // such as a subscription handshake; it cannot carry an event
		return nil
	}
	for _, v := range f.verified {
		if v == m.route || !slices.ContainsFunc(all, v.shape.resembles) {
			continue
		}
		if exception := m.route != nil && v.shape.covers(m.route.shape) && m.direct(r); !exception {
			return v
		}
	}
	return nil
}
