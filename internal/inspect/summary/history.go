package summary

import (
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/inspect/shown"
	"github.com/idembolt/idem/internal/result"
)

const (
	// persistentSpan is how long failures may follow each other before a retry is unlikely to help.
	persistentSpan = 24 * time.Hour
	// recentFailure is for how long a program's permanent failure is noted, and a key that has kept
	// failing is a problem. It outlasts a weekend.
	recentFailure = 7 * 24 * time.Hour
)

// EarlierError is FullError for the last error of the history. It is "" if FullError shows that.
func EarlierError(rec *idem.Record) string {
	if !shown.HasEarlierError(rec) {
		return ""
	}
	return withLine(result.SplitLastError(rec))
}

// keepsFailing reports whether a key has failed for longer than persistentSpan, and recently: a job
// that no longer calls it has nothing to repair. An operator who has released it since then expects
// the next call to succeed.
func keepsFailing(r *idem.Record, now time.Time) bool {
	_, released := r.Settled()
	return r.Failures != nil && !released && r.Failures.LastAt.Sub(r.Failures.Since) > persistentSpan && now.Sub(r.Failures.LastAt) < recentFailure
}

// addHistory counts a record for Healed, or for the permanent failures of its scope.
func (s *Summary) addHistory(r *idem.Record, state shown.State) {
	switch {
	case state == shown.Failed && shown.FailedCall(r) && !r.Imported() && s.At.Sub(r.UpdatedAt) < recentFailure:
		s.permanent.add(1, &s.entry)
	case state == shown.Completed && shown.Healed(r) && s.Only.InSince(r.Failures.LastAt):
		failed := *r
		failed.State, failed.Error = idem.Failed, r.Failures.LastError
		s.Healed.LastLines = s.LastLines
		s.Healed.add(&failed, shown.Failed, nil)
	}
}

// judgePermanent notes the permanent failures of the counted scope unless they are routine there,
// as declined cards are. A scope that is failing as a whole has its own note.
func (s *Summary) judgePermanent() {
	calls := s.calls[s.scope.Name].Events
	routine := s.scope.Completed > s.scope.Failed || calls[idem.EventExecuted] > calls[idem.EventFailed]
	if !routine && s.failing[s.scope.Name] == 0 && s.countsLatestRecords() { // others may omit successes
		s.Attention.Permanent.add(s.permanent.Count, s.permanent.Oldest)
	}
}
