package idem

import (
	"math"
	"slices"
	"time"

	"github.com/idembolt/idem/internal/core/verdict"
)

// FailureHistory describes the latest failures in a row of one key. See WithKeepFailure for which
// records have one. If its record is Completed, a success has followed them.
type FailureHistory struct {
	// Count is the number of attempts that ended with an error, at least 1.
	Count int
	// Since is when the first of them ended.
	Since time.Time
	// LastAt is when the last of them ended.
	LastAt time.Time
	// LastError is the Record.Error of the last of them, cut to 768 bytes.
	LastError string
	// RetryAt is the end of the wait that WithBackoff has imposed, and otherwise zero. The next
	// attempt and an operator's verdict clear it.
	RetryAt time.Time
}

const (
	maxLastErrorBytes = 768
	maxFailures       = math.MaxInt32
)

// valid reports whether the history, which may be nil, fits its stored form.
func (h *FailureHistory) valid() bool {
	if h == nil {
		return true
	}
	const lastYear = 9999
	unfit := func(t *time.Time) bool { return t.Year() < 1 || t.Year() > lastYear }
	return h.Count >= 1 && h.Count <= maxFailures && len(h.LastError) <= maxLastErrorBytes &&
		!slices.ContainsFunc(h.times(), unfit)
}

func (h *FailureHistory) times() []*time.Time {
	return []*time.Time{&h.Since, &h.LastAt, &h.RetryAt}
}

func (h *FailureHistory) clone() *FailureHistory {
	if h == nil {
		return nil
	}
	own := *h
	return &own
}

// retryAt returns RetryAt, or zero for a nil history.
func (h *FailureHistory) retryAt() time.Time {
	if h == nil {
		return time.Time{}
	}
	return h.RetryAt
}

// withoutWait returns a copy that keeps no call waiting.
func (h *FailureHistory) withoutWait() *FailureHistory {
	if h = h.clone(); h != nil {
		h.RetryAt = time.Time{}
	}
	return h
}

// inheritedFailures returns the history that the call's attempt takes over from prev. A success has
// ended its run of failures, and the kind of a record decides which part of an error is private.
func (c *call) inheritedFailures(prev *Record) *FailureHistory {
	if prev.State == Completed || prev.Kind != c.kind {
		return nil
	}
	return prev.Failures.withoutWait()
}

// noteFailure adds the error that an attempt has just ended with to the history of its record.
func (c *callTerms) noteFailure(end *Record, retry bool) {
	h := end.Failures.clone()
	switch {
	case h == nil && !c.keepFailure:
		return
	case h == nil:
		h = &FailureHistory{Count: 1, Since: end.UpdatedAt}
	case !retry && h.Count < maxFailures:
		h.Count++
	}
	h.LastAt, h.LastError = end.UpdatedAt, cutText(end.Error, maxLastErrorBytes)
	end.Failures = h
	c.imposeWait(end)
}

// WithBackoff makes a key wait after a failure, so that a program which calls it often does not
// try it each time. It implies WithKeepFailure. The wait begins at a minute, and doubles with each
// failure in a row up to limit. It is shortened by 5 to 20 %, which depends only on the key, so
// that keys which failed together become due at different times.
//
// A call for a key that is not due runs nothing and writes nothing. It immediately returns an
// *InProgressError that matches ErrNotDue, even under WithWait. Its RetryAfter is the rest of the
// wait. Guard.Predict returns ActionWait. The record's retention counts from the end of the wait.
//
// A key is always due for a call with another input, with WithForce, or without this option. An
// unknown outcome begins a wait only if the policy reruns or reconciles it.
//
// The limit is from 100 milliseconds to MaxRetention, or 0 for no wait. As a guard's default, the
// option applies like WithRerunOnChange.
func WithBackoff(limit time.Duration) CallOption {
	return callOption(func(c *callSettings) {
		c.backoff, c.setsBackoff, c.keepFailure = limit, true, true
	})
}

// imposeWait begins the wait after a failure that the next call would retry. The record must have
// a history that no other record shares.
func (c *callTerms) imposeWait(end *Record) {
	retried := end.State == Interrupted && (end.Resume || end.OnInterrupted != RecoveryFailClosed)
	if c.backoff == 0 || !retried {
		return
	}
	h := end.Failures
	h.RetryAt = h.LastAt.Add(verdict.BackoffWait(end.Key.String(), h.Count, c.backoff))
	end.Retain(h.RetryAt.Add(c.retention()))
}

// remainingWait returns how long a call must wait before it may act on rec, in whole seconds. It
// is 0 if the key is due.
func (g *Guard) remainingWait(c *call, rec *Record, action Action) time.Duration {
	h := rec.Failures
	if h == nil || c.force || c.rules.Retry || !action.Retries() && action != ActionReconcile {
		return 0
	}
	until, now := verdict.BackoffUntil(rec.Key.String(), h.Count, h.LastAt, h.RetryAt, c.backoff), g.now()
	if !now.Before(until) || !rec.Fingerprint.Equal(c.fingerprintFor(g.secret, rec)) {
		return 0
	}
	return (until.Sub(now) + time.Second - 1).Truncate(time.Second)
}
