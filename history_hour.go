package idem

import (
	"cmp"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/idembolt/idem/internal/convention/naming"
)

const (
	// routePrefix begins the name of a route in hourCounts. No scope contains it.
	routePrefix = "/"
	// hourRouteBytes is the part of hourBytes that routes may take.
	hourRouteBytes = hourBytes / 2
	// routeKindBit marks the stored event kinds of a route, so that builds that know no routes do not add them to the calls.
	routeKindBit = 0x80
)

func isRoute(name string) bool { return strings.HasPrefix(name, routePrefix) }

// countRoute passes an event of naming.RouteScope to the store. The event has an error if a warning is due.
func (g *Guard) countRoute(e Event) {
	if g.recorder != nil {
		g.recorder.RecordEvent(e)
	}
	if g.settings.logger != nil && e.Err != nil {
		g.settings.logger.Warn("idem", "warning", e.Err.Error())
	}
}

func (h hourCounts) recordRoute(e *Event) {
	name := routePrefix + e.Key.ID
	if _, known := h[name]; known || len(h) < 2*countedScopes { // scopes take at most half
		h.endSeries(name, e.Kind == EventReleased)
		h.of(name).Events[e.Kind]++
	}
}

// endSeries forgets the bad signatures of a route if a later request has passed.
func (h hourCounts) endSeries(name string, passed bool) {
	if passed && isRoute(name) {
		delete(h[name].Events, EventRejected)
	}
}

// appendRoutes appends the stored form of the routes that have room in hourRouteBytes, and drops
// the rest. Those with the most unprotected, rejected and duplicate requests come first.
func (h hourCounts) appendRoutes(b []byte) []byte {
	var names []string
	for name := range h {
		if isRoute(name) {
			names = append(names, name)
		}
	}
	weight := func(name string) uint64 {
		events := h[name].Events
		return events[EventUnprotected] + events[EventMismatch] + events[EventRejected] + events[EventInProgress] + events[EventReplayed]
	}
	slices.SortFunc(names, func(a, b string) int { return cmp.Or(cmp.Compare(weight(b), weight(a)), strings.Compare(a, b)) })
	for _, name := range names {
		marked := make(map[EventKind]uint64)
		for kind, n := range h[name].Events {
			marked[kind|routeKindBit] = n
		}
		if enc := (CallCounts{Events: marked}).append(appendText(nil, name)); len(b)+len(enc) <= hourRouteBytes {
			b = append(b, enc...)
		}
	}
	return b
}

// takeRoutes removes the routes, so that only scopes remain, and returns them.
func (h hourCounts) takeRoutes() (routes []RouteCounts) {
	for _, name := range slices.Sorted(maps.Keys(h)) {
		id, found := strings.CutPrefix(name, routePrefix)
		if !found {
			continue
		}
		events := h[name].Events
		delete(h, name)
		if route, source, ok := naming.SplitRouteID(id); ok && len(events) > 0 {
			routes = append(routes, RouteCounts{
				Route: route, KeySource: source,
				KeyFound: events[EventExecuted] > 0, Keyless: events[EventUnprotected], Mismatches: events[EventMismatch],
				BadSignatures: events[EventRejected], OtherHosts: events[EventInProgress], OwnHost: events[EventReplayed] > 0,
			})
		}
	}
	return routes
}

// What the counts of an hour may take in the file. Scopes may hold tenants, so their number is not known. Counts of 14 days
// stay below 2 MiB, whatever arrives.
const (
	// hourScopes is how many scopes are kept apart.
	hourScopes = 50
	// hourBytes is what they may take together. What they are summed up with beyond takes at most 1.4 KiB more.
	hourBytes = 4 << 10
	// hourFailures is how many reasons of failures each scope has beside "other".
	hourFailures = 8
	// countedScopes is how many are counted apart until a commit takes the counts along, so that those with the most calls can
	// be picked.
	countedScopes = 4 * hourScopes
)

// hourCounts are the counts of one hour by scope, and by route: see routePrefix.
type hourCounts map[string]CallCounts

// of returns the counts of a scope, to add to.
func (h hourCounts) of(scope string) CallCounts {
	counts, ok := h[scope]
	if !ok {
		counts = newCallCounts()
		h[scope] = counts
	}
	return counts
}

func (h hourCounts) record(e *Event) {
	counts, known := h[e.Key.Scope]
	if !known {
		scope := e.Key.clone().Scope
		if len(h) >= countedScopes && scope != UnroutedScope || (Key{Scope: scope, ID: "any"}).Validate() != nil {
			scope = OtherScopes
		}
		counts = h.of(scope)
	}
	n := max(uint64(e.Count), 1)
	counts.Events[e.Kind] += n
	if e.Kind == EventRejected {
		counts.Rejected[e.Reason] += n
	}
	if slices.Contains(failedKinds[:], e.Kind) {
		counts.Failures[failureReason(e)] += n
	}
	if e.Ran > 0 {
		counts.Ran.Add(e.Ran)
	}
}

const otherFailures = "other"

// hourFormat begins the stored form. Earlier builds have counted in a JSON object, for all scopes together.
const hourFormat = 1

// encode returns the stored form, see docs/format.md. Scopes that have no room are summed up.
func (h hourCounts) encode() []byte {
	rest := newCallCounts()
	rest.Add(h[OtherScopes])
	b, kept := h.appendRoutes([]byte{hourFormat}), 0
	for _, scope := range h.byWeight() {
		enc := h[scope].append(appendText(nil, scope))
		if kept == hourScopes || len(b)+len(enc) > hourBytes {
			rest.Add(h[scope])
			continue
		}
		b, kept = append(b, enc...), kept+1
	}
	if len(rest.Events) == 0 {
		return b
	}
	return rest.append(appendText(b, OtherScopes))
}

// byWeight returns the scopes that have a name, those with the most calls first. A call that failed counts as ten: a tenant in
// trouble is what people look for.
func (h hourCounts) byWeight() []string {
	weights := make(map[string]uint64, len(h))
	for scope, c := range h {
		switch {
		case scope == OtherScopes, isRoute(scope):
		case scope == UnroutedScope:
			weights[scope] = math.MaxUint64
		default:
			weights[scope] = c.Calls() + 9*c.Failed()
		}
	}
	return slices.SortedFunc(maps.Keys(weights), func(a, b string) int {
		return cmp.Or(cmp.Compare(weights[b], weights[a]), strings.Compare(a, b))
	})
}

// append appends the stored form.
func (c CallCounts) append(b []byte) []byte {
	b = appendCounts(b, c.Events, func(b []byte, kind EventKind) []byte { return append(b, byte(kind)) })
	b = appendCounts(b, c.Rejected, appendText[RejectReason])
	b = appendCounts(b, mostFrequent(c.Failures), appendText[string])
	return appendCounts(b, c.Ran, func(b []byte, bound time.Duration) []byte { return append(b, byte(durationBucket(bound))) })
}

func appendCounts[K cmp.Ordered](b []byte, counts map[K]uint64, appendName func([]byte, K) []byte) []byte {
	b = binary.AppendUvarint(b, uint64(len(counts)))
	for _, name := range slices.Sorted(maps.Keys(counts)) {
		b = binary.AppendUvarint(appendName(b, name), counts[name])
	}
	return b
}

// mostFrequent sums up the reasons for which there is no room.
func mostFrequent(failures map[string]uint64) map[string]uint64 {
	if len(failures) <= hourFailures {
		return failures
	}
	names := slices.SortedFunc(maps.Keys(failures), func(a, b string) int {
		return cmp.Or(cmp.Compare(failures[b], failures[a]), strings.Compare(a, b))
	})
	few := make(map[string]uint64)
	for i, name := range names {
		if i >= hourFailures {
			name = otherFailures
		}
		few[name] += failures[names[i]]
	}
	return few
}

// decodeHour reads the stored form. Nothing at all is no counts.
func decodeHour(enc []byte) (hourCounts, error) {
	h := make(hourCounts)
	switch {
	case len(enc) == 0:
		return h, nil
	case enc[0] == '{':
		return decodeObject(enc)
	case enc[0] != hourFormat:
		return nil, fmt.Errorf("%w: counts of an hour have format %d, this build supports %d", ErrFormat, enc[0], hourFormat)
	}
	d := decoder{rest: enc[1:]}
	for len(d.rest) > 0 {
		name := string(d.bytes(d.uvarint()))
		counts, mark := h.of(name), EventKind(0)
		if isRoute(name) {
			mark = routeKindBit
		}
		decodeCounts(&d, counts.Events, func() EventKind { return EventKind(d.byte()) ^ mark })
		decodeCounts(&d, counts.Rejected, func() RejectReason { return RejectReason(d.bytes(d.uvarint())) })
		decodeCounts(&d, counts.Failures, func() string { return string(d.bytes(d.uvarint())) })
		decodeCounts(&d, counts.Ran, func() time.Duration { return durationBound(min(int(d.byte()), durationBuckets-1)) })
		maps.DeleteFunc(counts.Events, func(kind EventKind, _ uint64) bool { return !kind.valid() }) // those of later builds
	}
	if d.failed {
		return nil, fmt.Errorf("%w: counts of an hour", ErrCorrupt)
	}
	return h, nil
}

func decodeCounts[K comparable](d *decoder, counts map[K]uint64, name func() K) {
	for n := d.uvarint(); n > 0 && !d.failed; n-- {
		counts[name()] += d.uvarint()
	}
}

// decodeObject reads what earlier builds have stored: a count by the name of the event, and by "rejected:" and the reason.
func decodeObject(enc []byte) (hourCounts, error) {
	var stored map[string]uint64
	if err := json.Unmarshal(enc, &stored); err != nil {
		return nil, fmt.Errorf("%w: counts of an hour: %w", ErrCorrupt, err)
	}
	h := make(hourCounts)
	counts := h.of(OtherScopes)
	for name, n := range stored {
		var kind EventKind
		if reason, ok := strings.CutPrefix(name, "rejected:"); ok {
			counts.Rejected[RejectReason(reason)] = n
		} else if kind.UnmarshalText([]byte(name)) == nil {
			counts.Events[kind] = n
		}
	}
	return h, nil
}
