package protocol

import (
	"net/http"
	"slices"

	"github.com/idembolt/idem"
)

// CountUnrouted is called for a request that passes without protection. It counts the request under
// idem.UnroutedScope if the method is unsafe and one of the headers carries a key, and reports whether it did.
func CountUnrouted(g *idem.Guard, r *http.Request, keyHeaders ...string) bool {
	switch r.Method {
	case http.MethodGet, http.MethodHead, http.MethodOptions, http.MethodTrace:
		return false
	}
	if !slices.ContainsFunc(keyHeaders, func(name string) bool { return len(r.Header.Values(SentAs(r.Header, name))) > 0 }) {
		return false
	}
	g.RecordEvent(idem.Event{Kind: idem.EventUnprotected, RecordKind: "http", Key: RequestKey(idem.UnroutedScope, r)})
	return true
}

// RequestKey identifies a request by method and path in an event. As an ID, the path is hashed in logs and never stored.
func RequestKey(scope string, r *http.Request) idem.Key {
	const maxID = 255
	id := r.Method + " " + r.URL.EscapedPath()
	return idem.Key{Scope: scope, ID: id[:min(len(id), maxID)]}
}
