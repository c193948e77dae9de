package idem

import (
	"bytes"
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
	"sync"
	"sync/atomic"
	"time"

	"github.com/idembolt/idem/internal/convention/naming"
	"github.com/idembolt/idem/internal/engine/clock"
	"github.com/idembolt/idem/internal/engine/format"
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
	c.Events = addCounts(c.Events, other.Events)
	c.Rejected = addCounts(c.Rejected, other.Rejected)
	c.Failures = addCounts(c.Failures, other.Failures)
	c.Ran = addCounts(c.Ran, other.Ran)
}

func addCounts[M ~map[K]uint64, K comparable](sum, delta M) M {
	if sum == nil && len(delta) > 0 {
		sum = make(M)
	}
	for name, n := range delta {
		sum[name] += n
	}
	return sum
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
		scopes, err := decodeHour(sums[hour])
		if err != nil {
			return hours, fmt.Errorf("history of hour %d: %w", hour, err)
		}
		h := HourCounts{Hour: time.Unix(hour*3600, 0).UTC(), CallCounts: newCallCounts(), Scopes: scopes, Routes: scopes.takeRoutes()}
		for _, c := range scopes {
			h.Add(c)
		}
		hours = append(hours, h)
	}
	return hours, nil
}

// Durations counts functions by how long they ran. A key is the upper bound of a bucket, one of DurationBounds. Nil has none,
// and cannot be added to.
type Durations map[time.Duration]uint64

// durationSteps divide each power of ten into ten buckets, each about a quarter wider than the one before. They are the
// preferred numbers R10 of ISO 3: limits that people set, such as 250 ms or 5 s, are bounds.
var durationSteps = [...]time.Duration{100, 125, 160, 200, 250, 315, 400, 500, 630, 800}

// durationBuckets is how many there are: from up to 10 µs to up to 100,000 s, which is more than a day. The last one also
// has whatever ran longer.
const durationBuckets = 101

// durationBound is the upper bound of a bucket.
func durationBound(bucket int) time.Duration {
	bound := durationSteps[bucket%len(durationSteps)] * 100 * time.Nanosecond
	for range bucket / len(durationSteps) {
		bound *= 10
	}
	return bound
}

// durationBucket is the bucket that a duration belongs to.
func durationBucket(d time.Duration) int {
	bucket, _ := slices.BinarySearch(durationBounds[:durationBuckets-1], d)
	return bucket
}

var durationBounds = DurationBounds()

// DurationBounds lists the upper bounds of all buckets in order: 10 µs, 12.5 µs, 16 µs, 20 µs, 25 µs, 31.5 µs, 40 µs, 50 µs,
// 63 µs, 80 µs, 100 µs, and so on up to 100,000 s. The last bucket also has whatever ran longer.
func DurationBounds() []time.Duration {
	bounds := make([]time.Duration, durationBuckets)
	for i := range bounds {
		bounds[i] = durationBound(i)
	}
	return bounds
}

// Add counts a function that ran that long.
func (d Durations) Add(ran time.Duration) { d[durationBound(durationBucket(ran))]++ }

// Count is the number of functions.
func (d Durations) Count() (n uint64) {
	for _, calls := range d {
		n += calls
	}
	return n
}

// Percentile returns a duration that the share p of the functions, from 0 to 1, did not exceed. It is the upper bound of a
// bucket, so at most 28% too long. It returns 0 if there are no functions.
func (d Durations) Percentile(p float64) time.Duration {
	rank := uint64(math.Ceil(p * float64(d.Count())))
	for _, bound := range slices.Sorted(maps.Keys(d)) {
		n := d[bound]
		if n > 0 && n >= rank {
			return bound
		}
		rank -= n
	}
	return 0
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

// countsInterval is how often counts may ride along with a commit: each key's dirty a page
// of their own.
const countsInterval = time.Second

// eventCounts collects what happened until a commit that is made anyway takes it along. It never
// causes a sync of its own, so a crash loses the latest counts. It implements format.Counter.
type eventCounts struct {
	mu        sync.Mutex
	keys      map[Key]*keyCounts
	hours     map[int64]hourCounts // by hours since 1970
	lastTaken time.Time

	// These are never saved. They are here because a shared file is reopened with a new cache.
	cacheHits, cacheMisses atomic.Int64
}

// keyCounts are kept beside a record, and dropped with it.
type keyCounts struct {
	replays    uint64
	lastReplay int64 // microseconds
	mismatches mismatches
}

func (c *eventCounts) record(e Event, now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if e.Key.Scope == naming.RouteScope {
		c.hourOf(now).recordRoute(&e)
		return
	}
	c.hourOf(now).record(&e)
	if e.Kind != EventReplayed && e.Kind != EventMismatch {
		return
	}
	n := c.keys[e.Key]
	if n == nil {
		if len(c.keys) >= format.CountedKeys {
			return
		}
		if c.keys == nil {
			c.keys = make(map[Key]*keyCounts)
		}
		n = new(keyCounts)
		c.keys[e.Key.clone()] = n
	}
	if e.Kind == EventReplayed {
		n.replays++
		n.lastReplay = clock.Micros(now)
	} else {
		n.mismatches.add(e.Fingerprint)
	}
}

// hourOf returns the counts of the hour. Those that nothing has taken along for as long as the file keeps them are dropped.
func (c *eventCounts) hourOf(now time.Time) hourCounts {
	hour := now.Unix() / 3600
	counts := c.hours[hour]
	if counts == nil {
		if c.hours == nil {
			c.hours = make(map[int64]hourCounts)
		}
		maps.DeleteFunc(c.hours, func(old int64, _ hourCounts) bool { return old <= hour-format.HoursKept })
		counts = make(hourCounts)
		c.hours[hour] = counts
	}
	return counts
}

// forget drops the counts of a record that was deleted.
func (c *eventCounts) forget(key Key) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.keys, key)
}

// Pending implements format.Counter.
func (c *eventCounts) Pending() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.hours) > 0
}

// Take implements format.Counter.
func (c *eventCounts) Take(all bool) format.Counts {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.hours) == 0 || !all && time.Since(c.lastTaken) < countsInterval {
		return format.Counts{}
	}
	taken := format.Counts{Keys: make(map[string][]byte, len(c.keys)), Hours: make(map[int64]format.HourCounts, len(c.hours))}
	for key, n := range c.keys {
		taken.Keys[key.String()] = n.encode()
	}
	for hour, counts := range c.hours {
		taken.Hours[hour] = counts.encode()
	}
	c.keys, c.hours, c.lastTaken = nil, nil, time.Now()
	return taken
}

// addHoursTo adds to the counts of hours what no commit has taken along yet.
func (c *eventCounts) addHoursTo(sums map[int64][]byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for hour, counts := range c.hours {
		sums[hour] = c.AddHour(sums[hour], counts.encode())
	}
}

// addTo adds to a record what has happened since its counts were stored.
func (c *eventCounts) addTo(r *Record) {
	c.mu.Lock()
	defer c.mu.Unlock()
	n, ok := c.keys[r.Key]
	if !ok {
		return
	}
	r.Replays += n.replays
	r.Mismatches += n.mismatches.count
	r.DistinctMismatches = max(r.DistinctMismatches, n.mismatches.distinct())
	if n.replays > 0 {
		r.LastReplayAt = clock.FromMicros(n.lastReplay)
	}
}

// pending returns the counts that addTo would add, given the text form of a key.
func (c *eventCounts) pending(key []byte) keyCounts {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.keys) > 0 {
		scope, id, _ := bytes.Cut(key, []byte("/"))
		if n := c.keys[Key{string(scope), string(id)}]; n != nil {
			return *n
		}
	}
	return keyCounts{}
}

// moveTo hands over everything that has gathered to another one, which must be new.
func (c *eventCounts) moveTo(other *eventCounts) {
	c.mu.Lock()
	defer c.mu.Unlock()
	other.mu.Lock()
	defer other.mu.Unlock()
	other.keys, other.hours = c.keys, c.hours
	c.keys, c.hours = nil, nil
}

// AddKey implements format.Counter. Counts that are damaged begin anew.
func (c *eventCounts) AddKey(sum, delta []byte) []byte {
	return decodeKeyCounts(sum).plus(decodeKeyCounts(delta)).encode()
}

func (n keyCounts) plus(other keyCounts) keyCounts {
	return keyCounts{
		replays:    n.replays + other.replays,
		lastReplay: max(n.lastReplay, other.lastReplay),
		mismatches: mismatches{n.mismatches.count + other.mismatches.count, n.mismatches.seen | other.mismatches.seen},
	}
}

// AddHour implements format.Counter. Counts that are damaged begin anew.
func (c *eventCounts) AddHour(sum, delta []byte) []byte {
	added, err := decodeHour(delta)
	if err != nil {
		return sum
	}
	total, err := decodeHour(sum)
	if err != nil {
		return delta
	}
	for scope, counts := range added {
		total.endSeries(scope, counts.Events[EventReleased] > 0)
		sum := total.of(scope)
		sum.Add(counts)
	}
	return total.encode()
}

// encode returns 8 bytes each of replays, the time of the last one, mismatches and the bitmap of their
// contents.
func (n keyCounts) encode() []byte {
	b := binary.BigEndian.AppendUint64(make([]byte, 0, 32), n.replays)
	b = binary.BigEndian.AppendUint64(b, uint64(n.lastReplay))
	b = binary.BigEndian.AppendUint64(b, n.mismatches.count)
	return binary.BigEndian.AppendUint64(b, n.mismatches.seen)
}

// decodeKeyCounts returns no counts for bytes that encode cannot have made: what is counted is best effort.
func decodeKeyCounts(b []byte) keyCounts {
	if len(b) != 32 {
		return keyCounts{}
	}
	return keyCounts{
		replays: binary.BigEndian.Uint64(b), lastReplay: int64(binary.BigEndian.Uint64(b[8:])),
		mismatches: mismatches{count: binary.BigEndian.Uint64(b[16:]), seen: binary.BigEndian.Uint64(b[24:])},
	}
}

// fill copies counts into the record that they belong to.
func (n keyCounts) fill(r *Record) {
	if n == (keyCounts{}) {
		return
	}
	r.Replays, r.LastReplayAt = n.replays, clock.FromMicros(n.lastReplay)
	r.Mismatches, r.DistinctMismatches = n.mismatches.count, n.mismatches.distinct()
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
