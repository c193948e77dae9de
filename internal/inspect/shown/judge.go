package shown

import (
	"context"
	"errors"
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
	if rec.State != idem.Processing {
		return string(Of(rec, rec.Predict(j.now, false, 0))), nil
	}
	l, ok := j.store.(idem.Liveness)
	alive := !ok || l.Alive(proc.OfOwner(rec.Owner))
	action := rec.Predict(j.now, idem.Running(j.store, *rec), 0)
	if action.Interrupted() && j.isOutdated(ctx, rec, action) {
		alive = true // when rec was read
		return string(Processing), &alive
	}
	return string(Of(rec, action)), &alive
}

// isOutdated reports whether a write since rec was read has changed the verdict on its key. An owner that is gone may have finished.
// If the store cannot be read again, the verdict stands.
func (j Judge) isOutdated(ctx context.Context, rec *idem.Record, action idem.Action) bool {
	if rec.Version == 0 { // it was not read from a store
		return false
	}
	current, err := j.store.Get(ctx, rec.Key)
	if errors.Is(err, idem.ErrNotFound) {
		return idem.StoreNow(j.store).Before(rec.ExpiresAt) // it was released, and has not merely expired
	}
	return err == nil && current.Version != rec.Version && current.Predict(j.now, idem.Running(j.store, current), 0) != action
}

// Action is idem.Record.Predict at the moment when the record was judged. It is "" for a damaged record.
func (f *Found) Action() idem.Action { return State(f.State).Action(&f.Record) }

// NextCall says what the next call does about an interrupted attempt, as words that follow "The next call". It is "" for
// every other record.
func (f *Found) NextCall() string {
	switch action := f.Action(); {
	case !action.Interrupted():
		return ""
	case !kind.StandsForWork(f.BuiltinKind()): // a lock
		return "takes it"
	default:
		return ActionWords(action)
	}
}

// LeftOpen reports whether the record is that of work which was interrupted, also if the next call deals with that.
func (f *Found) LeftOpen() bool {
	return f.Action().Interrupted() && kind.StandsForWork(f.BuiltinKind())
}

// IsPart reports whether the record holds a part of the value of another one, which it comes and goes with.
func (f *Found) IsPart() bool { return kind.IsPart(f.BuiltinKind()) }

// InGrace reports whether only the grace period keeps the record.
func (f *Found) InGrace() bool { return !f.GraceUntil.IsZero() }
