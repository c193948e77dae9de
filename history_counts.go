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
