package summary

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/idembolt/idem"
)

// This file says what the history of a store means: what became of calls over time, and in which scopes.

// Span is a stretch of time up to now, in periods of the same length.
type Span struct {
	Begin  time.Time
	Period time.Duration
	Count  int
}

// LastDay is the last 24 hours by hour, the running one included.
func LastDay(now time.Time) Span {
	const hours = 24
	return Span{now.UTC().Truncate(time.Hour).Add(-(hours - 1) * time.Hour), time.Hour, hours}
}

// LastFortnight is the last 14 days by day of the calendar (UTC), today included. The history goes no further back.
func LastFortnight(now time.Time) Span {
	const days = 14
	return Span{now.UTC().Truncate(24*time.Hour).AddDate(0, 0, 1-days), 24 * time.Hour, days}
}

// Start is when a period begins.
func (s Span) Start(period int) time.Time { return s.Begin.Add(time.Duration(period) * s.Period) }

// period is the one that a time belongs to, false if none.
func (s Span) period(t time.Time) (int, bool) {
	i := int(t.Sub(s.Begin) / s.Period)
	return i, !t.Before(s.Begin) && i < s.Count
}

// Calls are the counts of calls in each period of a span.
type Calls struct {
	Span
	Periods []idem.CallCounts
	Sum     idem.CallCounts
}

func newCalls(span Span) *Calls {
	return &Calls{Span: span, Periods: make([]idem.CallCounts, span.Count)}
}

func (c *Calls) add(period int, counts idem.CallCounts) {
	c.Periods[period].Add(counts)
	c.Sum.Add(counts)
}

// AllCalls cuts a history into the periods of a span.
func AllCalls(history []idem.HourCounts, span Span) *Calls {
	all := newCalls(span)
	for _, hour := range history {
		if i, ok := span.period(hour.Hour); ok {
			all.add(i, hour.CallCounts)
		}
	}
	return all
}

// ScopeCalls are the calls of a scope.
type ScopeCalls struct {
	Name string // idem.OtherScopes for the rest
	*Calls
}

// CallsByScope cuts a history into scopes and the periods of a span. Those in which most calls failed come first, then those
// with most conflicts, and idem.OtherScopes last. It returns at most so many.
func CallsByScope(history []idem.HourCounts, span Span, most int) []ScopeCalls {
	byName := make(map[string]*Calls)
	var scopes []ScopeCalls
	for _, hour := range history {
		i, ok := span.period(hour.Hour)
		if !ok {
			continue
		}
		for name, counts := range hour.Scopes {
			if byName[name] == nil {
				byName[name] = newCalls(span)
				scopes = append(scopes, ScopeCalls{name, byName[name]})
			}
			byName[name].add(i, counts)
		}
	}
	slices.SortFunc(scopes, func(a, b ScopeCalls) int {
		return cmp.Or(cmp.Compare(rest(a.Name), rest(b.Name)), cmp.Compare(b.Sum.Failed(), a.Sum.Failed()),
			cmp.Compare(b.Sum.Conflicts(), a.Sum.Conflicts()), cmp.Compare(b.Sum.Calls(), a.Sum.Calls()), strings.Compare(a.Name, b.Name))
	})
	return scopes[:min(most, len(scopes))]
}

func rest(name string) int {
	if name == idem.OtherScopes {
		return 1
	}
	return 0
}

// Reason is why calls got no result.
type Reason struct {
	Name   string
	Failed bool // else the call was turned away
	Calls  uint64
}

// Reasons lists why calls got no result, the most frequent first.
func Reasons(c idem.CallCounts) []Reason {
	var reasons []Reason
	add := func(name string, failed bool, calls uint64) {
		if calls > 0 {
			reasons = append(reasons, Reason{name, failed, calls})
		}
	}
	for _, kind := range []idem.EventKind{idem.EventInProgress, idem.EventMismatch, idem.EventRejected} {
		add(kind.String(), false, c.Events[kind])
	}
	unknown := c.Failed() // to earlier builds, which have not counted reasons
	for name, calls := range c.Failures {
		add(name, true, calls)
		unknown -= min(unknown, calls)
	}
	add("not known", true, unknown)
	slices.SortFunc(reasons, func(a, b Reason) int { return cmp.Or(cmp.Compare(b.Calls, a.Calls), strings.Compare(a.Name, b.Name)) })
	return reasons
}

// CallsFor returns a function that counts the calls that got no result for some reasons.
func CallsFor(reason func(name string) bool) func(idem.CallCounts) uint64 {
	return func(c idem.CallCounts) (sum uint64) {
		for _, r := range Reasons(c) {
			if reason(r.Name) {
				sum += r.Calls
			}
		}
		return sum
	}
}
