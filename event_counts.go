package idem

import (
	"bytes"
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/idembolt/idem/internal/core/history"
	"github.com/idembolt/idem/internal/engine/clock"
	"github.com/idembolt/idem/internal/engine/format"
)

// countsInterval is how often a commit may include counts. Each key's count dirties one page.
const countsInterval = time.Second

// eventCounts collects what happened until a commit that is made anyway takes it along. It never
// causes a sync of its own, so a crash loses the latest counts. It implements format.Counter.
type eventCounts struct {
	mu        sync.Mutex
	keys      map[Key]*keyCounts
	hours     map[int64]history.Hour // by hours since 1970
	lastTaken time.Time

	// These are never saved. They are here because a shared file is reopened with a new cache.
	cacheHits, cacheMisses atomic.Int64
}

func (c *eventCounts) record(e Event, now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if route, fact, ok := e.routeFact(); ok {
		c.hourOf(now).CountRoute(route, fact)
		return
	}
	c.hourOf(now).Count(e.forHistory())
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
func (c *eventCounts) hourOf(now time.Time) history.Hour {
	hour := now.Unix() / 3600
	counts, ok := c.hours[hour]
	if !ok {
		if c.hours == nil {
			c.hours = make(map[int64]history.Hour)
		}
		maps.DeleteFunc(c.hours, func(old int64, _ history.Hour) bool { return old <= hour-format.HoursKept })
		counts = history.NewHour()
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
		taken.Hours[hour] = counts.Encode()
	}
	c.keys, c.hours, c.lastTaken = nil, nil, time.Now()
	return taken
}

// addHoursTo adds to the counts of hours what no commit has taken along yet.
func (c *eventCounts) addHoursTo(sums map[int64][]byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for hour, counts := range c.hours {
		sums[hour] = history.Add(sums[hour], counts.Encode())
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

// AddHour implements format.Counter. Counts that are damaged begin anew.
func (c *eventCounts) AddHour(sum, delta []byte) []byte { return history.Add(sum, delta) }

// routeFact returns the fact about a route that the event carries, or false if it is about a call.
func (e *Event) routeFact() (history.Route, history.RouteFact, bool) {
	return history.Unpack(history.Kind(e.Kind), e.Key.Scope, e.Key.ID)
}

// forHistory returns what the history counts of the event.
func (e *Event) forHistory() history.Event {
	counted := history.Event{Kind: history.Kind(e.Kind), Count: max(uint64(e.Count), 1), Rejection: string(e.Reason), Ran: e.Ran}
	if (Key{Scope: e.Key.Scope, ID: "any"}).Validate() == nil {
		counted.Scope = e.Key.Scope
	}
	if slices.Contains(failedKinds[:], e.Kind) {
		counted.Failure = failureReason(e)
	}
	return counted
}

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
	return history.OtherFailures
}
