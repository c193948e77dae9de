package history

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

	"github.com/idembolt/idem/internal/engine/storage"
)

// These limit the size of a stored hour. Scopes may hold tenants, so their number is not known.
// The counts of 14 days stay below 2 MiB, whatever arrives.
const (
	// hourScopes is how many scopes are stored separately.
	hourScopes = 50
	// hourBytes is what they may take together. The sum of the others takes at most 1.4 KiB more.
	hourBytes = 4 << 10
	// hourRouteBytes is the part of hourBytes that routes may take.
	hourRouteBytes = hourBytes / 2
	// hourFailures is how many reasons of failures each scope has beside OtherFailures.
	hourFailures = 8
)

const (
	// hourFormat begins the stored form.
	hourFormat = 1
	// routePrefix begins the name of a route's entry. No scope contains it.
	routePrefix = "/"
	// routeBit marks the facts of a route, so that builds that know no routes do not count calls.
	routeBit = 0x80
)

// kindNames has the kinds that this build knows, from 1, by their names in the JSON format.
var kindNames = []string{
	"executed", "replayed", "in-progress", "mismatch", "interrupted", "released",
	"failed", "expired", "lease-lost", "rejected", "store-error", "unprotected",
}

// Encode returns the stored form. It drops the routes, and sums up the scopes, that have no room.
func (h Hour) Encode() []byte {
	b := []byte{hourFormat}
	for _, route := range ranked(h.Routes, func(_ Route, f RouteFacts) uint64 { return f.weight() }) {
		entry := Counts{Events: make(map[Kind]uint64)}
		for fact, n := range h.Routes[route] {
			entry.Events[Kind(fact|routeBit)] = n
		}
		if enc := entry.encode(routePrefix + string(route)); len(b)+len(enc) <= hourRouteBytes {
			b = append(b, enc...)
		}
	}
	rest, kept := newCounts(), 0
	for _, scope := range ranked(h.Scopes, scopeWeight) {
		enc := h.Scopes[scope].encode(scope)
		if scope == otherScopes || kept == hourScopes || len(b)+len(enc) > hourBytes {
			rest.add(h.Scopes[scope])
			continue
		}
		b, kept = append(b, enc...), kept+1
	}
	if len(rest.Events) == 0 {
		return b
	}
	return append(b, rest.encode(otherScopes)...)
}

// scopeWeight counts calls, and a failed one as ten: people look for a tenant in trouble.
func scopeWeight(scope string, c Counts) uint64 {
	if scope == unroutedScope {
		return math.MaxUint64
	}
	return Total(c.Events) - c.Events[expired] + 9*Total(c.Failures)
}

// ranked returns the names in a map, those with the highest weight first.
func ranked[K ~string, V any](m map[K]V, weight func(K, V) uint64) []K {
	if len(m) == 0 {
		return nil
	}
	weights := make(map[K]uint64, len(m))
	for name, v := range m {
		weights[name] = weight(name, v)
	}
	return slices.SortedFunc(maps.Keys(m), func(a, b K) int {
		return cmp.Or(cmp.Compare(weights[b], weights[a]), cmp.Compare(a, b))
	})
}

// encode returns the entry of a scope or a route.
func (c Counts) encode(name string) []byte {
	b := appendCounts(appendText(nil, name), c.Events, func(b []byte, kind Kind) []byte { return append(b, byte(kind)) })
	b = appendCounts(b, c.Rejected, appendText)
	b = appendCounts(b, mostFrequent(c.Failures), appendText)
	return appendCounts(b, c.Ran, func(b []byte, bound time.Duration) []byte { return append(b, byte(Bucket(bound))) })
}

func appendText(b []byte, s string) []byte {
	return append(binary.AppendUvarint(b, uint64(len(s))), s...)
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
	few := make(map[string]uint64)
	for i, name := range ranked(failures, func(_ string, n uint64) uint64 { return n }) {
		n := failures[name]
		if i >= hourFailures {
			name = OtherFailures
		}
		few[name] += n
	}
	return few
}

// Decode reads the stored form. No bytes are an hour without counts.
func Decode(enc []byte) (Hour, error) {
	h := NewHour()
	switch {
	case len(enc) == 0:
		return h, nil
	case enc[0] == '{':
		return decodeObject(enc)
	case enc[0] != hourFormat:
		return Hour{}, fmt.Errorf("%w: counts of an hour have format %d, this build supports %d", storage.ErrFormat, enc[0], hourFormat)
	}
	d := decoder{rest: enc[1:]}
	for len(d.rest) > 0 {
		name := d.text()
		route, isRoute := strings.CutPrefix(name, routePrefix)
		if !isRoute {
			d.entry(h.scope(name), 0)
			continue
		}
		entry, facts := newCounts(), make(RouteFacts)
		d.entry(entry, routeBit)
		for fact, n := range entry.Events {
			facts[RouteFact(fact)] = n
		}
		h.addFacts(Route(route), facts)
	}
	if d.failed {
		return Hour{}, fmt.Errorf("%w: counts of an hour", storage.ErrCorrupt)
	}
	return h, nil
}

// decoder reads from rest. After a failure, it returns zeros.
type decoder struct {
	rest   []byte
	failed bool
}

// entry adds the lists of an entry to c. It removes mark from each kind, and omits the kinds of
// later builds.
func (d *decoder) entry(c Counts, mark Kind) {
	decodeCounts(d, c.Events, func() Kind { return Kind(d.byte()) ^ mark })
	decodeCounts(d, c.Rejected, d.text)
	decodeCounts(d, c.Failures, d.text)
	decodeCounts(d, c.Ran, func() time.Duration { return Bound(min(int(d.byte()), Buckets-1)) })
	maps.DeleteFunc(c.Events, func(kind Kind, _ uint64) bool { return kind == 0 || int(kind) > len(kindNames) })
}

func decodeCounts[K comparable](d *decoder, counts map[K]uint64, name func() K) {
	for n := d.uvarint(); n > 0 && !d.failed; n-- {
		counts[name()] += d.uvarint()
	}
}

func (d *decoder) take(n uint64) (b []byte) {
	if n > uint64(len(d.rest)) {
		d.failed, d.rest = true, nil
		return []byte{0}
	}
	b, d.rest = d.rest[:n], d.rest[n:]
	return b
}

func (d *decoder) byte() byte { return d.take(1)[0] }

func (d *decoder) text() string { return string(d.take(d.uvarint())) }

func (d *decoder) uvarint() uint64 {
	v, n := binary.Uvarint(d.rest)
	if n <= 0 {
		d.failed, d.rest = true, nil
		return 0
	}
	d.rest = d.rest[n:]
	return v
}

// decodeObject reads the JSON format of earlier builds, which counted all scopes together: by the
// name of the kind, and by "rejected:" and the reason.
func decodeObject(enc []byte) (Hour, error) {
	var stored map[string]uint64
	if err := json.Unmarshal(enc, &stored); err != nil {
		return Hour{}, fmt.Errorf("%w: counts of an hour: %w", storage.ErrCorrupt, err)
	}
	h := NewHour()
	counts := h.scope(otherScopes)
	for name, n := range stored {
		if reason, ok := strings.CutPrefix(name, "rejected:"); ok {
			counts.Rejected[reason] = n
		} else if i := slices.Index(kindNames, name); i >= 0 {
			counts.Events[Kind(i+1)] = n
		}
	}
	return h, nil
}
