// Package records reads the records of a store and says how they look.
package records

import (
	"iter"
	"slices"
	"time"

	"github.com/idembolt/idem/internal/inspect/kinds"
	"github.com/idembolt/idem/internal/inspect/shown"
	"github.com/idembolt/idem/internal/platform/proc"
)

// StateNames are the states of readable records.
func StateNames() []string {
	return shown.Names(slices.DeleteFunc(shown.All(), func(s shown.State) bool { return s == shown.Damaged })...)
}

// Entry is a record as a person should see it.
type Entry struct {
	shown.Found
	// Detail is what its value says, where that was asked for; else nil. In a list there is no more of it than Brief.
	Detail *kinds.Detail
	// Released is why an operator last released the key. Only Find sets it.
	Released string
	// PendingGrace is when the grace period would end if the service, which is down, started now. Only Find sets it.
	PendingGrace time.Time
	// Offset converts its times to dates.
	Offset shown.ClockOffset
}

// Overdue is how long the lease of a Processing record has been over, or 0.
func (e *Entry) Overdue(now time.Time) time.Duration {
	if e.LeaseUntil.IsZero() {
		return 0
	}
	return max(0, now.Sub(e.LeaseUntil))
}

// age is the time since the key was first claimed.
func (e *Entry) age(now time.Time) time.Duration { return max(0, now.Sub(e.CreatedAt)) }

// OwnerPID is the process behind an owner, or 0 if it cannot be told.
func OwnerPID(owner string) int {
	id, err := proc.ParseID(proc.OfOwner(owner))
	if err != nil || id.Liveness() != proc.Alive {
		return 0
	}
	return id.PID()
}

// EntrySeq is a sequence of records that an error ends.
type EntrySeq = iter.Seq2[Entry, error]
