package idemtest

import (
	"errors"
	"time"

	"github.com/idembolt/idem"
)

// remembers wants the key's record to have a history of count failures, and returns the record.
func (c caller) remembers(count int, last error) idem.Record {
	c.t.Helper()
	rec, err := c.g.Store().Get(c.t.Context(), c.key)
	if h := rec.Failures; err != nil || h == nil || h.Count != count || h.LastError != last.Error() {
		c.t.Fatalf("Get(%q) = the history %+v, %v, want %d failures that end with %q", c.key, h, err, count, last)
	}
	return rec
}

func failuresRemembered(c caller) {
	keep, errDown := idem.WithKeepFailure(), errors.New("the server is down")
	c.runs("a", "", errRefused, keep)
	first := c.remembers(1, errRefused)
	c.runs("b", "", errDown, keep)
	last := c.remembers(2, errDown)
	c.runs("b", "1", nil, keep)
	c.answers("b", "1", nil, keep)
	healed := c.remembers(2, errDown)
	h := healed.Failures
	if !h.Since.Equal(first.UpdatedAt) || !h.LastAt.Equal(last.UpdatedAt) || healed.Error != "" {
		c.t.Errorf("%q has the history %+v and the error %q, want failures from %s to %s, and no error",
			c.key, h, healed.Error, first.UpdatedAt, last.UpdatedAt)
	}
	c.runs("b", "", idem.Permanent(errRefused), keep, idem.WithForce())
	c.remembers(1, errRefused)
}

func failuresBackOff(c caller) {
	backoff := idem.WithBackoff(time.Hour)
	c.runs("a", "", errRefused, backoff)
	waiting := c.remembers(1, errRefused)
	c.answers("a", "", idem.ErrInProgress, backoff, idem.WithSlidingRetention())
	if c.remembers(1, errRefused).Version != waiting.Version {
		c.t.Errorf("a call for %q wrote its record, although the key was not due", c.key)
	}
	c.runs("a", "", errRefused, backoff, idem.WithForce())
	c.answers("a", "", idem.ErrInProgress, backoff)
	c.runs("b", "1", nil, backoff)
	c.answers("b", "1", nil, backoff)
	if h := c.remembers(2, errRefused).Failures; !h.RetryAt.IsZero() {
		c.t.Errorf("%q waits until %s after its success, want no wait", c.key, h.RetryAt)
	}
}

// sameFailures reports whether got is the wanted history, with its times in UTC.
func sameFailures(got, want *idem.FailureHistory) bool {
	if got == nil || want == nil {
		return got == want
	}
	same := func(got, want time.Time) bool { return got.Equal(want) && got.Location() == time.UTC }
	return got.Count == want.Count && got.LastError == want.LastError &&
		same(got.Since, want.Since) && same(got.LastAt, want.LastAt) && same(got.RetryAt, want.RetryAt)
}
