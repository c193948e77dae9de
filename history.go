package idem

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/idembolt/idem/internal/core/history"
)

// OtherScopes is the name under which the history sums up the scopes that are not kept apart in an hour, and what belongs to
// no scope. No scope can have it.
const OtherScopes = "*"

// UnroutedScope is the scope of the EventUnprotected for an HTTP request that carries a key but matches no protected
// route or method. The ID of the event's key is the method and path. The history never adds this scope to OtherScopes.
const UnroutedScope = "idem.unrouted"

// HourCounts say what happened in one hour.
type HourCounts struct {
	Hour time.Time `json:"hour"` // its beginning, UTC
	CallCounts
	// Scopes has the same by scope. Those with few calls are summed up as OtherScopes where there are many.
	Scopes map[string]CallCounts `json:"scopes"`
	// Routes has the HTTP routes with an optional key, and the webhooks. If there are more than about 40, those
	// with the lowest counts are omitted.
	Routes []RouteCounts `json:"routes,omitempty"`
}

// CallCounts say what became of calls. The zero value has none.
type CallCounts struct {
	Events   map[EventKind]uint64    `json:"events"`
	Rejected map[RejectReason]uint64 `json:"rejected"` // EventRejected by reason
	// Failures has the calls of Failed by reason. The name is that of the first error given to WithError that the function's
	// error matched, if it was recorded as a failure, else one of these: "timeout"; "canceled"; "panic"; "unsettled", where an
	// earlier attempt was found interrupted; "full", the store or the disk; "other".
	Failures map[string]uint64 `json:"failures"`
	// Ran has the functions by how long they ran, however they ended. Its keys are nanoseconds in JSON.
	Ran Durations `json:"ran_ns"`
}

// newCallCounts returns counts without a nil map, which would be null in JSON.
func newCallCounts() CallCounts {
	return CallCounts{
		Events: make(map[EventKind]uint64), Rejected: make(map[RejectReason]uint64),
		Failures: make(map[string]uint64), Ran: make(Durations),
	}
}

// Add adds other counts.
func (c *CallCounts) Add(other CallCounts) {
	c.Events = history.Sum(c.Events, other.Events)
	c.Rejected = history.Sum(c.Rejected, other.Rejected)
	c.Failures = history.Sum(c.Failures, other.Failures)
	c.Ran = history.Sum(c.Ran, other.Ran)
}

// Answered is the number of calls that HitRate is a share of: those that got a recorded result, and those whose function ran
// to a known end.
func (c CallCounts) Answered() uint64 {
	return c.Events[EventReplayed] + c.Events[EventExecuted] + c.Events[EventFailed] + c.Events[EventReleased]
}

// HitRate is the share of calls answered from a record, from 0 to 1. It is 0 if there are no calls.
func (c CallCounts) HitRate() float64 {
	return float64(c.Events[EventReplayed]) / float64(max(c.Answered(), 1))
}

// Conflicts is the number of calls that were turned away because their key was in use, or was used with other content.
func (c CallCounts) Conflicts() uint64 { return c.Events[EventInProgress] + c.Events[EventMismatch] }

// Failed is the number of calls that got no result, whether their function failed, nobody knows what it did, or the store
// did not work.
func (c CallCounts) Failed() (n uint64) {
	for _, kind := range failedKinds {
		n += c.Events[kind]
	}
	return n
}

var failedKinds = [...]EventKind{EventFailed, EventReleased, EventInterrupted, EventLeaseLost, EventStoreError}

// Calls is the number of all calls.
func (c CallCounts) Calls() uint64 {
	return c.Events[EventExecuted] + c.Events[EventReplayed] + c.Conflicts() + c.Failed() + c.Events[EventRejected] + c.Events[EventUnprotected]
}

// History returns what happened in the last 14 days, oldest hour first. Hours in
// which nothing happened are left out.
func (s *BoltStore) History(ctx context.Context) ([]HourCounts, error) {
	return s.history(ctx, s.events)
}

// history adds the counts that are not stored yet to those of the file.
func (s *BoltStore) history(ctx context.Context, pending *eventCounts) ([]HourCounts, error) {
	sums := make(map[int64][]byte)
	err := s.db.Reader().HourCounts(ctx, func(hour int64, sum []byte) error { sums[hour] = sum; return nil })
	if err != nil {
		return nil, s.err(err)
	}
	pending.addHoursTo(sums)
	hours := make([]HourCounts, 0, len(sums))
	for _, hour := range slices.Sorted(maps.Keys(sums)) {
		stored, err := history.Decode(sums[hour])
		if err != nil {
			return hours, fmt.Errorf("history of hour %d: %w", hour, err)
		}
		hours = append(hours, newHourCounts(time.Unix(hour*3600, 0).UTC(), stored))
	}
	return hours, nil
}

func newHourCounts(begin time.Time, stored history.Hour) HourCounts {
	h := HourCounts{Hour: begin, CallCounts: newCallCounts(), Scopes: make(map[string]CallCounts)}
	for scope, c := range stored.Scopes {
		counts := newCallCounts()
		counts.Failures, counts.Ran = c.Failures, c.Ran
		for kind, n := range c.Events {
			counts.Events[EventKind(kind)] = n
		}
		for reason, n := range c.Rejected {
			counts.Rejected[RejectReason(reason)] = n
		}
		h.Scopes[scope] = counts
		h.Add(counts)
	}
	for _, route := range slices.Sorted(maps.Keys(stored.Routes)) {
		facts := stored.Routes[route]
		if pattern, source, ok := route.Split(); ok && len(facts) > 0 {
			h.Routes = append(h.Routes, RouteCounts{
				Route: pattern, KeySource: source,
				KeyFound: facts[history.KeyFound] > 0, Keyless: facts[history.Keyless], Mismatches: facts[history.Mismatch],
				BadSignatures: facts[history.BadSignature], OtherHosts: facts[history.OtherHost], OwnHost: facts[history.OwnHost] > 0,
			})
		}
	}
	return h
}

// RouteCounts report whether an HTTP route with an optional key, or a webhook, protects its requests. The requests are also
// in the counts of calls.
type RouteCounts struct {
	// Route is the result of idemhttp.Route, truncated if it is long. It is "" if the router names none, and "*" for the
	// routes of a middleware beyond its first 100.
	Route string `json:"route"`
	// KeySource names the header or the fields that hold the key.
	KeySource string `json:"key_source"`
	// KeyFound reports that a request had its key.
	KeyFound bool `json:"key_found"`
	// Keyless is the number of requests that passed without a key.
	Keyless uint64 `json:"keyless"`
	// Mismatches is the number of webhook deliveries that were rejected because their key was used with other content.
	Mismatches uint64 `json:"mismatches"`
	// BadSignatures is the number of signed requests that the proxy has rejected since the last one that it accepted in this hour.
	// They are not in the counts of calls.
	BadSignatures uint64 `json:"bad_signatures,omitempty"`
	// OtherHosts is the number of requests that matched routes of the proxy in everything but the host. Route is then their
	// pattern with "*" for the host, KeySource is "", and KeyFound reports that another request matched one of them.
	OtherHosts uint64 `json:"other_hosts,omitempty"`
	// OwnHost reports that the host in a key was the server's own address, as behind a gateway that replaces the Host header.
	OwnHost bool `json:"own_host,omitempty"`
}
