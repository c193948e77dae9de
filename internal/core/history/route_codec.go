package history

import (
	"strconv"
	"strings"
	"unicode/utf8"
)

// RouteFact is one observation about an HTTP route. Its value is part of the stored format.
type RouteFact uint8

// The facts about a route. Each is a field of idem.RouteCounts, except Admitted.
const (
	KeyFound     RouteFact = 1  // a request had its key, or matched the host
	OwnHost      RouteFact = 2  // the host in a key was the server's own address
	OtherHost    RouteFact = 3  // a request missed the route only by its host
	Mismatch     RouteFact = 4  // a webhook's key was used with other content
	Admitted     RouteFact = 6  // a request got past any signature check, which resets BadSignature
	BadSignature RouteFact = 10 // the proxy rejected a signature
	Keyless      RouteFact = 12 // a request passed without a key
)

// Route is the stored name of a route and of the header or fields that hold its key.
type Route string

// maxPart is the most bytes of either part of a Route.
const maxPart = 120

// NewRoute names a route. Long names are truncated.
func NewRoute(pattern, keySource string) Route { return Route(quote(pattern) + quote(keySource)) }

func quote(name string) string {
	name = name[:min(len(name), maxPart)]
	for len(strconv.QuoteToASCII(name)) > maxPart {
		_, size := utf8.DecodeLastRuneInString(name)
		name = name[:len(name)-size]
	}
	return strconv.QuoteToASCII(name)
}

// Split is the inverse of NewRoute. It reports false for any other text.
func (r Route) Split() (pattern, keySource string, ok bool) {
	first, err := strconv.QuotedPrefix(string(r))
	if err != nil || len(r) > 2*maxPart {
		return "", "", false
	}
	pattern, _ = strconv.Unquote(first) //nolint:errcheck // QuotedPrefix has checked it
	keySource, err = strconv.Unquote(strings.TrimPrefix(string(r), first))
	return pattern, keySource, err == nil
}

// packedScope marks an event that carries a route's fact.
const packedScope = "idem.route"

// Pack encodes a fact as the kind and the valid key of an event. Only events reach the file through
// every store wrapper and the admin API.
func Pack(route Route, fact RouteFact) (kind Kind, scope, id string) {
	return Kind(fact), packedScope, string(route)
}

// Unpack is the inverse of Pack. It reports false for any other event.
func Unpack(kind Kind, scope, id string) (Route, RouteFact, bool) {
	return Route(id), RouteFact(kind), scope == packedScope
}
