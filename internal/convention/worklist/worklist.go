// Package worklist defines what a batch stores about its list of items, and how that and the counts
// of its keys yield the number of items that have not started.
package worklist

import (
	"slices"
	"time"

	"github.com/idembolt/idem/internal/convention/expiry"
)

// Keys counts the unexpired keys of a scope. idem.Counts documents the fields.
type Keys struct {
	Done        int64 `json:"done"`
	Failed      int64 `json:"failed"`
	Interrupted int64 `json:"interrupted"`
	Running     int64 `json:"running"`
	Retryable   int64 `json:"retryable"`
}

// Total is the number of keys counted.
func (k *Keys) Total() int64 { return k.Done + k.Failed + k.Interrupted + k.Running }

// Add adds the counts of other.
func (k *Keys) Add(other Keys) {
	k.Done += other.Done
	k.Failed += other.Failed
	k.Interrupted += other.Interrupted
	k.Running += other.Running
	k.Retryable += other.Retryable
}

// List describes the last list that a batch was given for a scope.
type List struct {
	Items      *int64 `json:"items"`       // nil if the list was not read to its end
	NotStarted *int64 `json:"not_started"` // distinct items without a record; nil if unknown
	// Estimated reports that no call has counted NotStarted, as while one runs or after it was killed. It is never stored.
	Estimated bool `json:"estimated,omitempty"`
	// AtLeast is a lower bound of NotStarted, from a call that stopped counting.
	AtLeast int64 `json:"not_started_at_least,omitempty"`
	// AtLimit reports that the call stopped at --limit.
	AtLimit bool `json:"at_limit,omitempty"`
	// HeldBack counts the items that are failed without a record. Current takes them out of
	// NotStarted. It is never stored.
	HeldBack int64 `json:"held_back,omitempty"`
	// Duplicates counts the items that Current has added to the keys because they repeat an earlier
	// one. It is never stored.
	Duplicates int64 `json:"duplicates,omitempty"`
	// Error is why the listing failed, masked like the error of a record.
	Error string `json:"error,omitempty"`
}

// Stored is the value of a scope's each.command record.
type Stored struct {
	List
	// Process is the proc.ID of a call that has not ended. It shows that a batch is running between two items.
	Process string `json:"process,omitempty"`
	// WarnedEmpty reports that a call has warned of the scope's expiry since a list last had items.
	WarnedEmpty bool `json:"warned_empty,omitempty"`
	Outcomes
	// Listed outlasts the list: it describes all calls that have kept items of the scope.
	Listed expiry.Listing `json:"listed,omitzero"`
	// Folder outlasts the list too.
	Folder Folder `json:"folder,omitzero"`
}

// Folder is the working directory of a batch of idemctl each in the default store.
type Folder struct {
	Path     string `json:"path"`     // as in $PWD
	Resolved string `json:"resolved"` // without symbolic links
	// Since is when the batch moved here. Earlier attempts belong here, whatever their label.
	Since time.Time `json:"since,omitzero"`
	// Shared reports that items may have run in other folders since then.
	Shared bool `json:"shared,omitempty"`
}

// Outcomes is what a call has found out about its items that their records do not show.
type Outcomes struct {
	// Open and Done let a reader notice when the record of an unfinished or a completed item is removed.
	Open Sample `json:"open,omitzero"`
	Done Sample `json:"done,omitzero"`
	// DoneUntil is when an item of Done can first be missing in a healthy job.
	DoneUntil time.Time `json:"done_until,omitzero"`
	// Recorded counts the distinct items of Open and Done, whose counts may include duplicates. It
	// lets a reader notice a removal outside the samples. It is 0 if they are complete, or too large.
	Recorded int64 `json:"recorded,omitempty"`

	HeldBackItems Sample `json:"held_back_items,omitzero"` // failed without getting a record
	ChangedItems  Sample `json:"changed_items,omitzero"`   // failed because their input does not match their record

	Repeats Repeats `json:"repeats,omitzero"`
}

// Repeats has the id of an item once for each of its duplicates. Each outcome has a separate
// sample, so that the counts of a long list are exact until its records change.
type Repeats struct {
	Done   Sample `json:"done,omitzero"`
	Failed Sample `json:"failed,omitzero"`
	Other  Sample `json:"other,omitzero"`
}

// AddDone includes a completed item whose record expires at the given time.
func (o *Outcomes) AddDone(id string, expires time.Time) {
	if o.Done.Add(id); o.DoneUntil.IsZero() || expires.Before(o.DoneUntil) {
		o.DoneUntil = expires.Truncate(time.Second).UTC() // like the times of an index, so that equal calls store equal values
	}
}

// CountRecorded sets Recorded, after the last item was added.
func (o *Outcomes) CountRecorded() {
	if max(o.Open.Count, o.Done.Count) > MostSampled && max(len(o.Open.added), len(o.Done.added)) < mostCounted {
		all := slices.Concat(o.Open.added, o.Done.added)
		slices.Sort(all)
		o.Recorded = int64(len(slices.Compact(all)))
	}
}

// Failed reports whether the listing failed. l may be nil.
func (l *List) Failed() bool { return l != nil && l.Error != "" }

// Remaining is the number of items that are known or estimated not to have started. l may be nil.
func (l *List) Remaining() int64 {
	switch {
	case l == nil:
		return 0
	case l.NotStarted == nil:
		return l.AtLeast
	}
	return max(*l.NotStarted, l.AtLeast)
}
