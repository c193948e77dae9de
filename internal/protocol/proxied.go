package protocol

import (
	"context"
	"crypto/sha256"
	"fmt"

	"github.com/idembolt/idem"
)

// This file passes to idemhttp what only idemctl's proxy knows about a request: its route, and the other routes.

// Route describes a route of the proxy.
type Route struct {
	// CompareAll means that the route has "compare-fields: all". In older records, that is the name
	// of a field, so idemhttp must also match them under this reading.
	CompareAll bool
	// TakesEvents means that others than their sender can know the route's keys, so that detours are kept apart.
	TakesEvents bool
	// Verified means that the proxy has checked the signature of every request.
	Verified bool
	// AnyPath means that a webhook's path does not select among several endpoints, so that it may change between two deliveries.
	AnyPath bool
	// AnyCredentials means that a webhook's credentials may change between two deliveries.
	AnyCredentials bool
}

// Proxied describes a request that matched a route. The zero value describes one that did not come through the proxy.
type Proxied struct {
	Route
	// Detour means that the service may send the request to another handler than the route's.
	Detour bool
	// Overrides names the method and paths that the request asks for in place of its own. Its text is a stored format.
	Overrides string
	// Spellings are the other escaped paths that lead to the same endpoint, such as the path with a trailing slash.
	Spellings []string
}

type contextKey struct{}

// WithProxied returns a context that carries r.
func WithProxied(ctx context.Context, r Proxied) context.Context {
	return context.WithValue(ctx, contextKey{}, r)
}

// ProxiedFrom returns the argument of WithProxied, or the zero value.
func ProxiedFrom(ctx context.Context) Proxied {
	r, _ := ctx.Value(contextKey{}).(Proxied)
	return r
}

// DetourPrefix begins the scopes of detours.
const DetourPrefix = "detour:"

// DetourScope derives the scope of detours from that of direct requests. The derivation is a stored format.
func DetourScope(direct string) string {
	if len(DetourPrefix)+len(direct) > idem.MaxScopeBytes {
		direct = fmt.Sprintf("sha256-%.16x", sha256.Sum256([]byte(direct)))
	}
	return DetourPrefix + direct
}
