// Package history sums up what a file store's calls did in each hour, and defines how those sums
// are stored (docs/format.md). The root package converts them to the types that a program reads.
package history

import (
	"strings"
	"time"
)

// The names of idem.OtherScopes and idem.UnroutedScope.
const (
	otherScopes   = "*"
	unroutedScope = "idem.unrouted"
)

// OtherFailures is the reason of the failures that have no better one, or no room for theirs.
const OtherFailures = "other"

// countedScopes is how many scopes are counted separately until a commit stores the counts, so that
// the codec can pick those with the most calls.
const countedScopes = 4 * hourScopes

// Kind is the number of an idem.EventKind.
type Kind uint8

const (
	expired  Kind = 8
	rejected Kind = 10
)

// Counts are the sums of one scope. The fields are those of idem.CallCounts, and none is nil.
type Counts struct {
	Events   map[Kind]uint64
	Rejected map[string]uint64
	Failures map[string]uint64
	Ran      map[time.Duration]uint64
}

func newCounts() Counts {
	return Counts{map[Kind]uint64{}, map[string]uint64{}, map[string]uint64{}, map[time.Duration]uint64{}}
}

func (c Counts) add(other Counts) {
	Sum(c.Events, other.Events)
	Sum(c.Rejected, other.Rejected)
	Sum(c.Failures, other.Failures)
	Sum(c.Ran, other.Ran)
}

// Sum adds delta to sum and returns sum, which it allocates if necessary.
func Sum[M ~map[K]uint64, K comparable](sum, delta M) M {
	if sum == nil && len(delta) > 0 {
		sum = make(M)
	}
	for name, n := range delta {
		sum[name] += n
	}
	return sum
}

// Total returns the sum of all counts in a map.
func Total[K comparable](counts map[K]uint64) (total uint64) {
	for _, n := range counts {
		total += n
	}
	return total
}

// Hour holds the counts of one hour. It is not safe for concurrent use.
type Hour struct {
	Scopes map[string]Counts
	Routes map[Route]RouteFacts
}

// NewHour returns an hour without counts.
func NewHour() Hour { return Hour{map[string]Counts{}, map[Route]RouteFacts{}} }

func (h Hour) size() int { return len(h.Scopes) + len(h.Routes) }

// scope returns the counts of a scope, to add to.
func (h Hour) scope(name string) Counts {
	counts, ok := h.Scopes[name]
	if !ok {
		counts = newCounts()
		h.Scopes[strings.Clone(name)] = counts // a server may reuse the memory of a header
	}
	return counts
}

// Event is what an hour counts of an idem.Event.
type Event struct {
	Kind      Kind
	Scope     string // "" if the event has no valid scope
	Count     uint64
	Rejection string // why the key was rejected
	Failure   string // why the call failed, or "" if it did not
	Ran       time.Duration
}

// Count adds an event.
func (h Hour) Count(e Event) {
	if _, known := h.Scopes[e.Scope]; e.Scope == "" || !known && h.size() >= countedScopes && e.Scope != unroutedScope {
		e.Scope = otherScopes
	}
	counts := h.scope(e.Scope)
	counts.Events[e.Kind] += e.Count
	if e.Kind == rejected {
		counts.Rejected[e.Rejection] += e.Count
	}
	if e.Failure != "" {
		counts.Failures[e.Failure] += e.Count
	}
	if e.Ran > 0 {
		counts.Ran[Bound(Bucket(e.Ran))]++
	}
}

// Add returns the sum of a stored hour and later counts. Corrupt counts are discarded.
func Add(sum, delta []byte) []byte {
	added, err := Decode(delta)
	if err != nil {
		return sum
	}
	total, err := Decode(sum)
	if err != nil {
		return delta
	}
	for scope, counts := range added.Scopes {
		total.scope(scope).add(counts)
	}
	for route, facts := range added.Routes {
		total.addFacts(route, facts)
	}
	return total.Encode()
}
