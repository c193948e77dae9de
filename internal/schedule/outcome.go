package schedule

import (
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/worklist"
)

// Status is the state of an item in one call.
type Status int

// The values of Status.
const (
	Pending Status = iota // in a dry run, the item would run
	Completed
	Skipped
	Failed
	Interrupted
	Elsewhere
	Waiting // not due under its back-off
	Marked  // by idemctl each, which then needs no Scheduler

	// These pass only between the steps of a worker.
	Claimed    // the item's work is to run
	Unrecorded // that has succeeded, and the next Work.Begin records it
	Paused     // nothing has happened, and the item runs again after Work.PausedUntil
)

// Cause is why an item has its Status.
type Cause int

// The values of Cause. Those from Recorded on explain a failure without an attempt, and NotStarted
// may also explain a pending item.
const (
	Found      Cause = iota // its record has the status, or nothing else applies
	Ran                     // an attempt has ended so
	Retryable               // like Ran, and another attempt can follow
	RanChanged              // like Ran, and the input has changed meanwhile
	EarlierKey              // like Found or Recorded, for a record under another spelling of the key
	Duplicate               // an earlier item has its id and its input, and has this status

	Recorded   // an earlier call has stored a permanent failure
	Changed    // its input does not match its record
	NotStarted // it has no record
	HeldBack   // it has no record, and the next call rejects it too
	InvalidID  // its id is no key
	SharedID   // an earlier item has its id, and another input
)

// Outcome is the state of an item, as found or as left by an attempt.
type Outcome[D any] struct {
	Status  Status
	Cause   Cause
	Reason  string    // of a failure or an interruption
	Expires time.Time // of a record that keeps the item from running

	FailedAt time.Time // of a pending item that keeps failing: see RepeatedFailure
	Due      time.Time // of a waiting item, which a dry run first finds pending

	Detail D
}

// Ran reports whether the outcome is that of an attempt of this call.
func (o *Outcome[D]) Ran() bool {
	return o.Cause == Ran || o.Cause == Retryable || o.Cause == RanChanged
}

// isOpen reports whether the item is known to have a record, and is not done.
func (o *Outcome[D]) isOpen() bool {
	failed := o.Status == Failed && (o.Ran() || o.Cause == Recorded || o.Cause == Changed)
	unfinished := o.Status == Interrupted || o.Status == Elsewhere || o.Status == Waiting
	return o.Cause != EarlierKey && (failed || unfinished)
}

// isDone reports whether the item is known to have a completed record. A duplicate has no expiry.
func (o *Outcome[D]) isDone() bool {
	return o.Cause != EarlierKey && (o.Status == Completed || o.Status == Skipped) && !o.Expires.IsZero()
}

// Tally counts the items of one call. Its JSON is a part of the summary of idemctl each.
type Tally struct {
	Items       int64  `json:"items"`
	Completed   int64  `json:"completed"`
	Skipped     int64  `json:"skipped"`
	Failed      int64  `json:"failed"`
	Interrupted int64  `json:"interrupted"`
	InProgress  int64  `json:"in_progress"`
	WouldRun    int64  `json:"would_run"`
	Waiting     int64  `json:"-"`
	ListItems   *int64 `json:"list_items"`  // nil if the list was not read to its end
	Remaining   *int64 `json:"remaining"`   // distinct items that are neither counted above nor done; nil if unknown
	NotStarted  *int64 `json:"not_started"` // those of them without a record
	ReachedAll  bool   `json:"-"`           // every item of the list has an outcome

	unstarted       int64 // failed items without a record
	notStartedSoFar int64 // a lower bound if NotStarted is unknown
	outcomes        worklist.Outcomes
}

// Add counts the final outcome of the item with the given id.
func (t *Tally) Add[D any](id string, o *Outcome[D]) {
	t.Items++
	switch o.Status {
	case Pending:
		t.WouldRun++
	case Completed:
		t.Completed++
	case Skipped:
		t.Skipped++
	case Failed:
		t.Failed++
		t.addFailure(id, o.Cause)
	case Interrupted:
		t.Interrupted++
	case Elsewhere:
		t.InProgress++
	case Waiting:
		t.Waiting++
	case Marked, Claimed, Unrecorded, Paused:
	}
	switch {
	case o.Cause == Duplicate:
		t.repeatsOf(o.Status).Repeat(id)
	case o.isOpen():
		t.outcomes.Open.Add(id)
	case o.isDone():
		t.outcomes.AddDone(id, o.Expires)
	}
}

// repeatsOf returns the sample of the duplicates with a status.
func (t *Tally) repeatsOf(status Status) *worklist.Sample {
	switch status {
	case Completed, Skipped:
		return &t.outcomes.Repeats.Done
	case Failed, Waiting:
		return &t.outcomes.Repeats.Failed
	default:
		return &t.outcomes.Repeats.Other
	}
}

// addFailure notes why an item has failed, for the record of the batch.
func (t *Tally) addFailure(id string, cause Cause) {
	switch cause {
	case NotStarted:
		t.unstarted++
	case HeldBack:
		if t.outcomes.HeldBackItems.Add(id) {
			t.unstarted++
		}
	case InvalidID, SharedID:
		t.unstarted++
		// A valid id may have the record of another item. The first invalid one is stored as it is,
		// so that a call which does not reach the item can still recognize it.
		if valid := (idem.Key{Scope: "any", ID: id}).Validate() == nil; valid || !t.outcomes.HeldBackItems.Add(id) {
			t.outcomes.HeldBackItems.AddUnnamed()
		}
	case Changed, RanChanged:
		t.outcomes.ChangedItems.Add(id)
	default:
	}
}

// ListIsEmpty reports whether the list is known to have no items.
func (t *Tally) ListIsEmpty() bool { return t.ListItems != nil && *t.ListItems == 0 }
