package idem

import (
	"math"
	"slices"
	"time"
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
func (c *call) noteFailure(end *Record) {
	h := end.Failures.clone()
	switch {
	case h == nil && !c.keepFailure:
		return
	case h == nil:
		h = &FailureHistory{Count: 1, Since: end.UpdatedAt}
	case !c.rules.Retry && h.Count < maxFailures:
		h.Count++
	}
	h.LastAt, h.LastError = end.UpdatedAt, cutText(end.Error, maxLastErrorBytes)
	end.Failures = h
	c.imposeWait(end)
}
