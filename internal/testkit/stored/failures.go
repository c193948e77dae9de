package stored

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/idembolt/idem"
)

// failuresForADay is the number of failures after which a back-off reaches a limit of one day.
const failuresForADay = 12

// failures returns the cases of failure histories and back-offs.
func failures() Cases {
	long := fmt.Errorf("%w: %s", errWork, strings.Repeat("é|", 100)) // its stored form has several pieces
	return Cases{
		"failures-retryable": history(errWork, long, errWork),
		"failures-healed":    history(errWork, long, nil),
		"failures-final":     history(long, errWork, idem.Permanent(errWork)),
		"failures-backoff":   backoff,
	}
}

// attempt calls the case's key with work that ends with failure, and that is listed as "pay".
func (e *effects) attempt(failure error, opts ...idem.CallOption) (idem.Result[string], error) {
	r := e.run
	return idem.Do(r.Context(), r.Guard, r.Key, 1, func(context.Context, *idem.Attempt) (string, error) {
		e.done = append(e.done, "pay")
		return r.Effect(), failure
	}, opts...)
}

// record returns the record of the case's key.
func (r *Run) record() idem.Record {
	rec, err := r.Guard.Store().Get(r.Context(), r.Key)
	Check(r.T, err)
	return rec
}

// failureHistory returns the history of the case's key, which must have one.
func (r *Run) failureHistory() idem.FailureHistory {
	h := r.record().Failures
	if h == nil {
		r.Fatalf("%s has no failure history", r.Key)
	}
	return *h
}

// history stores the outcomes of several attempts. A replay reads their history, and calls the key
// with work that fails again.
func history(outcomes ...error) func(*Run) {
	return func(r *Run) {
		work, count, last := &effects{run: r}, 0, ""
		for _, outcome := range outcomes {
			if r.Writing {
				res, err := work.attempt(outcome, idem.WithKeepFailure())
				r.Observe(res.Value, err)
			}
			if outcome != nil {
				count, last = count+1, outcome.Error()
			}
		}
		h := r.failureHistory()
		expect(r, "failures", h.Count, count)
		expect(r, "last error", h.LastError, last)
		expect(r, "waits", !h.RetryAt.IsZero(), false)
		r.Observe("from", h.Since, "to", h.LastAt)
		if r.Writing {
			return
		}
		res, err := work.attempt(errWork, idem.WithKeepFailure())
		r.Observe(work.done, res.Value, err, "named:", errors.Is(err, errWork))
		next := r.failureHistory()
		expect(r, "failures", next.Count, count+len(work.done))
		expect(r, "same beginning", next.Since.Equal(h.Since), true)
	}
}

// backoff leaves a key that waits for most of a day. Only a call without the option runs it.
func backoff(r *Run) {
	work, daily := &effects{run: r}, idem.WithBackoff(day)
	if r.Writing {
		for range failuresForADay {
			_, err := work.attempt(errWork, daily, idem.WithForce())
			r.Observe(err)
		}
		return
	}
	h := r.failureHistory()
	expect(r, "failures", h.Count, failuresForADay)
	r.Observe("wait:", h.RetryAt.Sub(h.LastAt), "kept after it:", r.record().ExpiresAt.Sub(h.RetryAt))
	_, err := work.attempt(nil, daily)
	expect(r, "not due", errors.Is(err, idem.ErrInProgress), true)
	work.expect()
	_, err = work.attempt(nil)
	Check(r.T, err)
	work.expect("pay")
}
