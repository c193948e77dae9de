package private

import (
	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/core/history"
)

// CountRoute adds a fact about a route to the history of the guard's store. The guard logs the
// warning, if there is one. Its counters and observers see nothing, because a fact is not a call.
func CountRoute(g *idem.Guard, route history.Route, fact history.RouteFact, warning error) {
	kind, scope, id := history.Pack(route, fact)
	g.RecordEvent(idem.Event{Kind: idem.EventKind(kind), Key: idem.Key{Scope: scope, ID: id}, Err: warning})
}
