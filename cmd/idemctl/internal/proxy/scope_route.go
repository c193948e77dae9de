package proxy

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// noScopeHeader is the value of a route's scope-header that turns the global one off.
const noScopeHeader = "none"

// ScopeHeaderOf returns the header that holds the tenant of a route's requests, or "".
func (c *Config) ScopeHeaderOf(r Route) string {
	if strings.EqualFold(r.scopeHeader, noScopeHeader) {
		return ""
	}
	return cmp.Or(r.scopeHeader, c.ScopeHeader)
}

// ScopeHeaders returns the headers that hold the tenant of at least one route.
func (c *Config) ScopeHeaders() []string {
	var headers []string
	for _, r := range c.routes() {
		if header := c.ScopeHeaderOf(r); header != "" && !slices.Contains(headers, header) {
			headers = append(headers, header)
		}
	}
	return headers
}

// checkRouteScope checks a route that sets scope-header.
func (c *Config) checkRouteScope(r Route) error {
	if r.scopeHeader == "" {
		return nil
	}
	scope, header := cmp.Or(r.Scope, c.Scope), c.ScopeHeaderOf(r)
	if header == "" {
		if scope == "" {
			return errors.New("scope-header none leaves the route without a scope: set scope, such as scope=hooks")
		}
		return nil
	}
	for _, other := range c.Routes {
		if h := c.ScopeHeaderOf(other); h != "" && !strings.EqualFold(h, header) && cmp.Or(other.Scope, c.Scope) == scope {
			return fmt.Errorf("equal values of %s and of %s (route %.200s) would share their keys: set a separate scope", header, h, other.Pattern)
		}
	}
	return (&Config{ScopeHeader: header}).checkScopeLength(scope)
}
