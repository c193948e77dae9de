package summary

import (
	"slices"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/inspect/shown"
)

// failingCalls is how many calls of a scope must fail in a day, since its last success, for the
// scope to be failing.
const failingCalls = 10

// lastDay returns the last 24 hours of a history, oldest first.
func lastDay(now time.Time, history []idem.HourCounts) []idem.HourCounts {
	day := slices.DeleteFunc(slices.Clone(history), func(h idem.HourCounts) bool { return HoursBetween(h.Hour, now) >= 24 })
	slices.SortFunc(day, func(a, b idem.HourCounts) int { return a.Hour.Compare(b.Hour) })
	return day
}

// judgeCalls makes a scope a candidate for Attention.Failing if enough calls have failed since its
// last hour with a success. Replays count as successes up to the hour of lastGoodReplay.
func (s *Summary) judgeCalls(scope string, lastGoodReplay time.Time) {
	var failed uint64
	for _, hour := range s.lastDay {
		events := hour.Scopes[scope].Events
		if events[idem.EventExecuted] > 0 || events[idem.EventReplayed] > 0 && !hour.Hour.After(lastGoodReplay) {
			failed = 0
		} else {
			failed += events[idem.EventFailed] + events[idem.EventReleased]
		}
	}
	if failed >= failingCalls && scope != idem.OtherScopes {
		s.failing[scope] = failed
	}
}

// replays is what a scope's records say about its replays. The history counts those of results and
// of failures alike.
type replays struct {
	ofFailure bool      // a failure was replayed
	lastGood  time.Time // when a result was last replayed
}

func (p *replays) add(r *idem.Record, state shown.State) {
	switch {
	case r.Replays == 0:
	case r.State == idem.Failed || state.Outcome(r) == shown.Failed:
		p.ofFailure = true
	case r.LastReplayAt.After(p.lastGood):
		p.lastGood = r.LastReplayAt
	}
}
