package proxy

import (
	"cmp"
	"slices"
	"strings"

	"github.com/idembolt/idem/internal/protocol"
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
		return []scopeRange{s, {protocol.DetourPrefix + s.prefix, s.open}}
	}
	return []scopeRange{s}
}

// sharing returns the other routes that can use a scope of r.
func (c *Config) sharing(r *Route) (others []*Route) {
	own := c.scopesOf(r)
	overlaps := func(theirs scopeRange) bool { return slices.ContainsFunc(own, theirs.overlaps) }
	for i := range c.Routes {
		if other := &c.Routes[i]; other.Pattern != r.Pattern && slices.ContainsFunc(c.scopesOf(other), overlaps) {
			others = append(others, other)
		}
	}
	return others
}

// unverifiedSharing returns the first other route that verifies no signature and can use a scope of r, or nil.
func (c *Config) unverifiedSharing(r *Route) *Route {
	for _, other := range c.sharing(r) {
		if !other.verified() {
			return other
		}
	}
	return nil
}
