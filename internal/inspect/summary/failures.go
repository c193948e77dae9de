package summary

import (
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/inspect/shown"
)

// Failures are the keys that a report notes. They exclude the periods that a later period has superseded.
type Failures struct {
	Retryable   Sample `json:"retryable"`
	Interrupted int64  `json:"retryable_interrupted"` // those of Retryable that were interrupted
	Ended       int64  `json:"retryable_ended"`       // those of Retryable whose period has ended
	Undated     int64  `json:"retryable_undated"`     // those of Retryable whose period has no known end
	GivenUp     Sample `json:"given_up"`              // failed commands without a period, unless an operator resolved them
	Periodic    Sample `json:"periodic"`              // the same with a calendar period

	Changed       Sample `json:"changed"`             // completed keys whose input the last call rejected, unless their period has ended
	Rejected      Sample `json:"rejected"`            // completed keys that have rejected several calls of run in a row, the last within a week
	LongRejected  Sample `json:"rejected_persistent"` // instead of Rejected, if those calls span more than a day
	ChangedEnded  Sample `json:"changed_ended"`       // instead of the three above, if the period has ended
	AwaitingFlush Sample `json:"awaiting_flush"`      // see Batch.AwaitingFlush

	// These divide Retryable.
	Persistent Sample `json:"retryable_persistent"` // see keepsFailing; their period has not ended
	Transient  Sample `json:"retryable_transient"`
	Waiting    int64  `json:"retryable_waiting"` // those of Transient whose back-off has not ended

	AllPeriodic int64 `json:"periodic_all"` // like Periodic.Count, but including the superseded periods
}

// Sample counts keys, and keeps the one that first failed or began.
type Sample struct {
	Count  int64  `json:"count"`
	Oldest *Entry `json:"oldest,omitempty"`
}

func (s *Sample) add(count int64, oldest *Entry) {
	s.Count += count
	if count > 0 && (s.Oldest == nil || oldest.began().Before(s.Oldest.began())) {
		kept := *oldest
		s.Oldest = &kept
	}
}

// add counts a record if it is a failure. placed reports that its key has a calendar period.
func (f *Failures) add(r *idem.Record, e *Entry, placed bool, now time.Time) {
	switch state, rejections := shown.State(e.State), shown.RejectionsOf(r); {
	case isChanged(r, state):
		f.Changed.add(1, e)
	case state == shown.Completed && rejections.Count > 1 && now.Sub(rejections.Last) < recentFailure:
		if rejections.Last.Sub(rejections.First) > persistentSpan {
			f.LongRejected.add(1, e)
		} else {
			f.Rejected.add(1, e)
		}
	case idem.Internal.AwaitsFlush(r, state):
		f.AwaitingFlush.add(1, e)
	case state == shown.Retryable && kind.StandsForWork(r.BuiltinKind()):
		f.Retryable.add(1, e)
		if shown.PeriodMayHaveEnded(r) {
			f.Undated++ // addPeriod knows whether it has ended
		}
		if keepsFailing(r, now) {
			f.Persistent.add(1, e)
		} else {
			f.Transient.add(1, e)
			if !e.RetryAt.IsZero() {
				f.Waiting++
			}
		}
		if !RetryableFailure(r, e.State) {
			f.Interrupted++
		}
	case state == shown.Failed && shown.GivenUp(r) && r.BuiltinKind() == kind.Run: // for programs, see judgePermanent
		f.GivenUp.add(1, e)
	case state == shown.Failed && placed:
		if _, resolved := r.Settled(); !resolved {
			f.Periodic.add(1, e)
		}
	}
}

// addPeriod adds the failures of one period.
func (f *Failures) addPeriod(of *Failures, ended bool) {
	f.Retryable.add(of.Retryable.Count, of.Retryable.Oldest)
	f.Periodic.add(of.Periodic.Count, of.Periodic.Oldest)
	f.Interrupted += of.Interrupted
	f.AwaitingFlush.add(of.AwaitingFlush.Count, of.AwaitingFlush.Oldest)
	if ended {
		f.Ended += of.Retryable.Count
		f.Transient.add(of.Retryable.Count, of.Retryable.Oldest)
		for _, keys := range []Sample{of.Changed, of.Rejected, of.LongRejected} {
			f.ChangedEnded.add(keys.Count, keys.Oldest)
		}
		return
	}
	f.Transient.add(of.Transient.Count, of.Transient.Oldest)
	f.Waiting += of.Waiting
	f.Undated += of.Undated
	f.Changed.add(of.Changed.Count, of.Changed.Oldest)
	f.Rejected.add(of.Rejected.Count, of.Rejected.Oldest)
	f.LongRejected.add(of.LongRejected.Count, of.LongRejected.Oldest)
	f.Persistent.add(of.Persistent.Count, of.Persistent.Oldest)
}
