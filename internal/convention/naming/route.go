package naming

import (
	"strconv"
	"strings"
	"unicode/utf8"
)

// This file defines the events by which idemhttp and the proxy add to the counts of a route. They go to the store's history only:
// they are not calls. The form of their ID is a stored format (docs/format.md).

// RouteScope is the scope of the events' keys. Their kind is EventExecuted if the key was found, EventUnprotected if it was
// not, and EventMismatch for a webhook's mismatch. EventRejected counts a signature that was not accepted, and EventReleased
// is a request that got past that check, which ends a series of those. EventInProgress counts a request that missed the route only by its host, and EventReplayed
// reports a key with the server's own address as its host.
const RouteScope = "idem.route"

// maxPart is the most bytes of either part of an ID.
const maxPart = 120

// RouteID returns a valid key ID for a route and the header or fields that hold its key. Long names are truncated.
func RouteID(route, keySource string) string { return quote(route) + quote(keySource) }

func quote(name string) string {
	name = name[:min(len(name), maxPart)]
	for len(strconv.QuoteToASCII(name)) > maxPart {
		_, size := utf8.DecodeLastRuneInString(name)
		name = name[:len(name)-size]
	}
	return strconv.QuoteToASCII(name)
}

// SplitRouteID is the inverse of RouteID. It reports false for any other text.
func SplitRouteID(id string) (route, keySource string, ok bool) {
	first, err := strconv.QuotedPrefix(id)
	if err != nil || len(id) > 2*maxPart {
		return "", "", false
	}
	route, _ = strconv.Unquote(first) //nolint:errcheck // QuotedPrefix has checked it
	keySource, err = strconv.Unquote(strings.TrimPrefix(id, first))
	return route, keySource, err == nil
}
