package proxy

import (
	"cmp"
	"strings"
)

// scopeRange is one scope or, if it is open, all that begin with the prefix.
type scopeRange struct {
	prefix string
	open   bool
}

func (s scopeRange) overlaps(t scopeRange) bool {
	return s == t || s.open && strings.HasPrefix(t.prefix, s.prefix) || t.open && strings.HasPrefix(s.prefix, t.prefix)
}

// scopesOf returns the scopes in which a route can record its requests.
func (c *Config) scopesOf(r *Route) []scopeRange {
	s := scopeRange{cmp.Or(r.Scope, c.Scope), c.ScopeHeaderOf(*r) != ""}
	if s.open && s.prefix != "" {
		s.prefix += ":"
	}
	if r.takesEvents() && !r.verified() {
		return []scopeRange{s, {detourPrefix + s.prefix, s.open}}
	}
	return []scopeRange{s}
}

// unverifiedSharing returns the first other route that verifies no signature and can use a scope of r, or nil.
func (c *Config) unverifiedSharing(r *Route) *Route {
	own := c.scopesOf(r)
	for i := range c.Routes {
		other := &c.Routes[i]
		if other == r || other.verified() {
			continue
		}
		for _, theirs := range c.scopesOf(other) {
			for _, s := range own {
				if s.overlaps(theirs) {
					return other
				}
			}
		}
	}
	return nil
}
