package shown

import (
	"context"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/platform/proc"
)

// Found is a record as a call would find it.
type Found struct {
	idem.Record
	// State is the effective state, by name: a Processing record whose owner is gone is interrupted, whatever is
	// stored.
	State string
	// OwnerAlive says whether the owner of a Processing record may still be at work; nil for every other record.
	OwnerAlive *bool
	// Damage is why the record cannot be read, or nil. Then only its key is known.
	Damage error
}

// Judge tells what records mean at one moment of a store. It must be given only records that were
// just read from that store, because only then does a changed or missing record prove that its
// attempt has ended.
type Judge struct {
	store idem.Store
	now   time.Time
}

// NewJudge returns a judge of the records of a store, as it is now.
func NewJudge(s idem.Store) Judge { return Judge{store: s, now: idem.StoreNow(s)} }

// Now is the time of the store that is judged by.
func (j Judge) Now() time.Time { return j.now }

// Store is the store whose records are judged.
func (j Judge) Store() idem.Store { return j.store }

// Look judges what a Scan has yielded: a record, or its key and what keeps it from being read.
func (j Judge) Look(ctx context.Context, rec idem.Record, damage error) Found {
	state, ownerAlive := j.State(ctx, &rec, damage)
	return Found{Record: rec, State: state, OwnerAlive: ownerAlive, Damage: damage}
}

// State returns the State and OwnerAlive of Look, without copying the record.
func (j Judge) State(ctx context.Context, rec *idem.Record, damage error) (state string, ownerAlive *bool) {
	if damage != nil {
		return string(Damaged), nil
	}
	status, outdated := idem.Internal.Status(ctx, j.store, j.now, rec)
	if rec.State != idem.Processing {
		return string(status), nil
	}
	l, ok := j.store.(idem.Liveness)
	alive := outdated || !ok || l.Alive(proc.OfOwner(rec.Owner))
	return string(status), &alive
}

// Action is idem.Record.Predict at the moment when the record was judged. It is "" for a damaged record.
func (f *Found) Action() idem.Action {
	switch state := State(f.State); state {
	case Damaged:
		return ""
	case Expired:
		return idem.ActionRun
	default:
		return f.Predict(time.Time{}, state == Processing, 0)
	}
}

// unfinished reports whether the last attempt has ended without an outcome to replay.
func (f *Found) unfinished() bool {
	return State(f.State) == Retryable || State(f.State) == Interrupted
}

// NextCall says what the next call does about an interrupted attempt, as words that follow "The next call". It is "" for
// every other record.
func (f *Found) NextCall() string {
	switch {
	case !f.unfinished():
		return ""
	case !kind.StandsForWork(f.BuiltinKind()): // a lock
		return "takes it"
	default:
		return ActionWords(f.Action())
	}
}

// LeftOpen reports whether the record is that of work which was interrupted, also if the next call deals with that.
func (f *Found) LeftOpen() bool {
	return f.unfinished() && kind.StandsForWork(f.BuiltinKind())
}

// IsPart reports whether the record holds a part of the value of another one, which it comes and goes with.
func (f *Found) IsPart() bool { return kind.IsPart(f.BuiltinKind()) }

// InGrace reports whether only the grace period keeps the record.
func (f *Found) InGrace() bool { return !f.GraceUntil.IsZero() }
