package idem

import (
	"time"

	"github.com/idembolt/idem/internal/core/verdict"
)

// WithBackoff makes a key wait after a failure, so that a program which calls it often does not
// try it each time. It implies WithKeepFailure. The wait begins at a minute, and doubles with each
// failure in a row up to limit. It is shortened by 5 to 20 %, which depends only on the key, so
// that keys which failed together become due at different times.
//
// A call for a key that is not due runs nothing and writes nothing. It immediately returns an
// *InProgressError, even under WithWait. Its RetryAfter is the rest of the wait, and its record
// has a FailureHistory.RetryAt. Guard.Predict returns ActionWait. The record's retention counts
// from the end of the wait.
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
func (c *call) imposeWait(end *Record) {
	retried := end.State == Interrupted && (end.Resume || end.OnInterrupted != RecoveryFailClosed)
	if c.backoff == 0 || !retried {
		return
	}
	h := end.Failures
	h.RetryAt = h.LastAt.Add(verdict.BackoffWait(end.Key.String(), h.Count, c.backoff))
	end.retain(h.RetryAt.Add(c.retention()))
}

// remainingWait returns how long a call must wait before it may act on rec, in whole seconds. It
// is 0 if the key is due.
func (g *Guard) remainingWait(c *call, rec *Record, action Action) time.Duration {
	h := rec.Failures
	if h == nil || c.force || c.rules.Retry || !action.Retries() && action != verdict.Reconcile {
		return 0
	}
	until, now := verdict.BackoffUntil(rec.Key.String(), h.Count, h.LastAt, h.RetryAt, c.backoff), g.now()
	if !now.Before(until) || !rec.Fingerprint.Equal(c.fingerprintFor(g.secret, rec)) {
		return 0
	}
	return (until.Sub(now) + time.Second - 1).Truncate(time.Second)
}
