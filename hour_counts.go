package idem

import (
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"
)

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
		if len(h) >= countedScopes && !isDiagnostic(scope) || (Key{Scope: scope, ID: "any"}).Validate() != nil {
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

// errPanic marks the cause of an attempt whose function panicked.
var errPanic = errors.New("panic")

// failureReason says why a call has failed. See CallCounts.Failures.
func failureReason(e *Event) string {
	err := e.Err
	if failed := (*FailedError)(nil); errors.As(err, &failed) {
		if len(failed.Record.ErrorNames) > 0 {
			return failed.Record.ErrorNames[0]
		}
		err = failed.Cause
	}
	found := (*InterruptedError)(nil)
	switch {
	case errors.Is(err, context.Canceled):
		return "canceled"
	case gaveUp(err):
		return "timeout"
	case errors.Is(err, errPanic):
		return "panic"
	case errors.Is(err, ErrFull):
		return "full"
	case e.Ran == 0 && errors.As(err, &found):
		return "unsettled"
	}
	return otherFailures
}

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
		case isDiagnostic(scope):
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
