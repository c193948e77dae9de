// Package removal decides what a removal spares, and what it deletes with its records. Both idemctl
// purge and the web UI follow its Plan, and only word its reasons differently.
package removal

import (
	"context"
	"slices"

	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/inspect/kinds"
	"github.com/idembolt/idem/internal/inspect/resolve"
	"github.com/idembolt/idem/internal/inspect/shown"
)

// Choice is how an operator has chosen the records.
type Choice uint8

// The choices.
const (
	Matching Choice = iota // those that match conditions
	Picked                 // those selected in a list
	Named                  // those whose keys were given
	Expired                // all that have expired
)

// Reason is why a removal spares a record.
type Reason uint8

// The reasons. If several apply, a Plan gives the first.
const (
	None       Reason = iota // the record is deleted
	Unreadable               // it is corrupt or missing
	InGrace                  // it is past its expiry, but in a grace period
	Chunk                    // it is deleted with the record whose value it holds
	Data                     // it is not an idempotency key
	Used                     // it may have been used after the cutoff of Plan.Uses
	Unfinished               // a retry could repeat its work
	Running                  // its attempt is running, or it is an unused token or an open intent
	Survivor                 // its interrupted command still has a process
)

// Plan is a request to delete records, and what follows from those that were added to it.
type Plan struct {
	Choice Choice
	// Kinds and States are those that the conditions name. Naming one lifts its protection.
	Kinds, States []string
	// IncludeRunning lifts the reasons Running and Survivor.
	IncludeRunning bool
	// Uses is nil unless the conditions have an age.
	Uses *Uses
	// AssumeUnused lifts the reason Used from the keys whose last use is merely unknown.
	AssumeUnused bool

	Deletion kinds.Deletion
	Batches  Batches
}

// Spares returns why the removal leaves a chosen record alone, as far as the record itself shows.
func (p *Plan) Spares(f *shown.Found) Reason { return p.spares(f, p.AssumeUnused) }

// UseUnknown reports whether the removal spares a record only because its last use is unknown, so
// that AssumeUnused would delete it.
func (p *Plan) UseUnknown(f *shown.Found) bool {
	return p.Spares(f) == Used && p.spares(f, true) == None
}

func (p *Plan) spares(f *shown.Found, assumeUnused bool) Reason {
	role, state := kind.Of(f.BuiltinKind()).Role, shown.State(f.State)
	unfinished := (state == shown.Interrupted || state == shown.Retryable) && (f.Unresolved() || len(f.Steps) > 0)
	switch {
	case f.Damage != nil:
		return Unreadable
	case p.Choice == Expired && f.InGrace():
		return InGrace
	case p.Choice != Named && role == kind.Part:
		return Chunk
	case p.Choice == Matching && role != kind.Key && !slices.Contains(p.Kinds, f.Kind):
		return Data
	case state != shown.Processing && p.Uses.include(&f.Record, assumeUnused):
		return Used
	case p.Choice == Matching && unfinished && !slices.Contains(p.States, f.State):
		return Unfinished
	case state == shown.Processing && !p.IncludeRunning:
		return Running
	}
	return None
}

// Add includes a record in the plan, or returns why it is spared. For a Survivor, detail names the
// processes. Add waits for them to end until grace does, so that one wait can serve all records.
func (p *Plan) Add(grace context.Context, f *shown.Found) (why Reason, detail string) {
	if why := p.Spares(f); why != None {
		return why, ""
	}
	if !p.IncludeRunning && shown.State(f.State) != shown.Expired { // an expired key is free already
		if err := resolve.CheckSurvivors(grace, &f.Record); err != nil {
			return Survivor, err.Error()
		}
	}
	p.Deletion.Add(&f.Record)
	p.Batches.Meet(f.Key)
	return None, ""
}
