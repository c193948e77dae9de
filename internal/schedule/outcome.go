package schedule

import (
	"time"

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
)

// Outcome is the state of an item, as found or as left by an attempt.
type Outcome[D any] struct {
	Status  Status
	Reason  string    // of a failure or an interruption
	Expires time.Time // of a record that keeps the item from running

	FailedAt time.Time // of a pending item that keeps failing: see RepeatedFailure
	Due      time.Time // of a waiting item, which a dry run first finds pending

	Ran        bool
	Retryable  bool // another attempt can follow the one that ran
	Recorded   bool // the failure is the permanent one of an earlier call
	Invalid    bool // the failure is that the item has no key, or none of its own
	NotStarted bool // the item has no record, although it has failed
	HeldBack   bool // like NotStarted, but the next call rejects the item too
	Changed    bool // the failure is that the item's input does not match its record
	EarlierKey bool // the outcome is that of a record under another spelling of the key

	Detail D

	// Deferred, unless nil, replaces all other fields. Only Work.Attempt may set it.
	Deferred *Deferred[D]
}

// isOpen reports whether the item is known to have a record, and is not done.
func (o *Outcome[D]) isOpen() bool {
	failed := o.Status == Failed && (o.Ran || o.Recorded || o.Changed && !o.Invalid)
	unfinished := o.Status == Interrupted || o.Status == Elsewhere || o.Status == Waiting
	return !o.EarlierKey && (failed || unfinished)
}

// isDone reports whether the item is known to have a completed record. A duplicate has no expiry.
func (o *Outcome[D]) isDone() bool {
	return !o.EarlierKey && (o.Status == Completed || o.Status == Skipped) && !o.Expires.IsZero()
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
		if o.NotStarted || o.HeldBack && t.outcomes.HeldBackItems.Add(id) {
			t.unstarted++
		}
		if o.Changed {
			t.outcomes.ChangedItems.Add(id)
		}
	case Interrupted:
		t.Interrupted++
	case Elsewhere:
		t.InProgress++
	case Waiting:
		t.Waiting++
	case Marked:
	}
	if o.isOpen() {
		t.outcomes.Open.Add(id)
	} else if o.isDone() {
		t.outcomes.AddDone(id, o.Expires)
	}
}

// ListIsEmpty reports whether the list is known to have no items.
func (t *Tally) ListIsEmpty() bool { return t.ListItems != nil && *t.ListItems == 0 }
