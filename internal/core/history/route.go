package history

// RouteFacts counts what idemhttp and the proxy have observed on one route. These are not calls.
type RouteFacts map[RouteFact]uint64

// CountRoute adds a fact about a route.
func (h Hour) CountRoute(route Route, fact RouteFact) {
	if _, known := h.Routes[route]; known || h.size() < 2*countedScopes { // scopes take at most half
		h.addFacts(route, RouteFacts{fact: 1})
	}
}

// addFacts adds later facts to those of a route.
func (h Hour) addFacts(route Route, later RouteFacts) {
	if later[Admitted] > 0 {
		delete(h.Routes[route], BadSignature)
	}
	h.Routes[route] = Sum(h.Routes[route], later)
}

// weight is higher for a route that needs more attention.
func (f RouteFacts) weight() uint64 {
	return f[Keyless] + f[Mismatch] + f[BadSignature] + f[OtherHost] + f[OwnHost]
}
