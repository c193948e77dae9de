package summary

import (
	"cmp"
	"maps"
	"strings"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/period"
)

// failingCalls is how many calls of a scope must fail in a day, without any success, for the scope to be failing.
const failingCalls = 10

// Attention is what a report shows first, however small the scopes are.
type Attention struct {
	Scopes      Top[Scope] `json:"scopes"`      // those with interrupted or failed records first, then the largest
	Unfinished  Top[Batch] `json:"unfinished"`  // items never started, and none is running
	Progressing Top[Batch] `json:"progressing"` // items remain, but a call is running or has stopped at --limit
	// Failing counts the failed and released calls of the last 24 hours, in the scopes where nothing has succeeded.
	Failing map[string]uint64 `json:"failing"`
}

func newAttention(now time.Time, limit int, history []idem.HourCounts) *Attention {
	recent := Top[Batch]{Limit: limit, Order: func(a, b *Batch) int { return b.UpdatedAt.Compare(a.UpdatedAt) }}
	return &Attention{Scopes: Top[Scope]{Limit: limit, Order: brokenFirst}, Unfinished: recent, Progressing: recent, Failing: failingScopes(now, history)}
}

func brokenFirst(a, b *Scope) int {
	return cmp.Or(
		cmp.Compare(min(1, b.Interrupted), min(1, a.Interrupted)),
		cmp.Compare(min(1, b.Failed), min(1, a.Failed)),
		cmp.Compare(b.Records, a.Records),
	)
}

func failingScopes(now time.Time, history []idem.HourCounts) map[string]uint64 {
	failed, answered := make(map[string]uint64), make(map[string]uint64)
	for _, hour := range history {
		if HoursBetween(hour.Hour, now) >= 24 {
			continue
		}
		for scope, counts := range hour.Scopes {
			failed[scope] += counts.Events[idem.EventFailed] + counts.Events[idem.EventReleased]
			answered[scope] += counts.Events[idem.EventExecuted] + counts.Events[idem.EventReplayed]
		}
	}
	maps.DeleteFunc(failed, func(scope string, n uint64) bool {
		return n < failingCalls || answered[scope] > 0 || scope == idem.OtherScopes
	})
	return failed
}

// attend judges a counted batch by its list.
func (s *Summary) attend(b Batch) {
	list, isEach := s.Lists.byScope[b.Scope]
	if isEach && b.Done > 0 { // the history does not count skipped items
		delete(s.Attention.Failing, b.Scope)
	}
	b.setList(list)
	_, periodEnd := period.OfKey(b.Scope, "")
	switch {
	case b.List.Remaining() == 0, b.List.Estimated && !s.countsWholeScopes():
	case !periodEnd.IsZero() && periodEnd.Before(time.Now()) && b.Running == 0 && !list.isRunning(): // no call can resume it
	case b.Running > 0 || list.AtLimit || list.isRunning():
		s.Attention.Progressing.Add(&b)
	default:
		s.Attention.Unfinished.Add(&b)
	}
}

func (s *Summary) finishAttention() {
	maps.DeleteFunc(s.Attention.Failing, func(scope string, _ uint64) bool {
		_, isEach := s.Lists.byScope[scope]
		return !s.Selected(scope) || isEach && !s.countsWholeScopes()
	})
	s.Attention.Scopes.Sort()
	s.Attention.Unfinished.Sort()
	s.Attention.Progressing.Sort()
}

// countsWholeScopes reports whether the selection has either all records of a scope or none.
func (s *Summary) countsWholeScopes() bool {
	if s.Only == nil {
		return true
	}
	others := s.Only.Selector
	_, others.Prefix, _ = strings.Cut(others.Prefix, "/")
	others.Scope = ""
	return others.Empty()
}
