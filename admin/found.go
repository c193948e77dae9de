package admin

import (
	"context"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/inspect/shown"
	"github.com/idembolt/idem/internal/platform/procid"
)

// States that no store has, beside those of idem.State.
const (
	StateExpired = "expired" // its time is over, it answers nothing any more
	StateDamaged = "damaged" // it cannot be read
	// StateRetryable is that of an interrupted attempt, and of a lost lock, that the next call deals with by itself.
	// What is interrupted needs a person.
	StateRetryable = "retryable"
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

// Judge tells what records mean at one moment of a store.
type Judge struct {
	store idem.Store
	now   time.Time
}

// NewJudge returns a judge of the records of a store, as it is now. The second argument has no effect, because a record
// shows its own grace period: see idem.Record.GraceUntil.
func NewJudge(s idem.Store, _ bool) Judge {
	return Judge{store: s, now: idem.StoreNow(s)}
}

// Now is the time of the store that is judged by.
func (j Judge) Now() time.Time { return j.now }

// Look judges what a Scan has yielded: a record, or its key and what keeps it from being read.
func (j Judge) Look(_ context.Context, rec idem.Record, damage error) Found {
	state, ownerAlive := j.state(&rec, damage)
	return Found{Record: rec, State: state, OwnerAlive: ownerAlive, Damage: damage}
}

func (j Judge) state(rec *idem.Record, damage error) (state string, ownerAlive *bool) {
	if damage != nil {
		return StateDamaged, nil
	}
	running := false
	if rec.State == idem.Processing {
		l, ok := j.store.(idem.Liveness)
		alive := !ok || l.Alive(procid.OfOwner(rec.Owner))
		running, ownerAlive = idem.Running(j.store, *rec), &alive
	}
	return string(shown.Of(rec, rec.Predict(j.now, running, 0))), ownerAlive
}

// Action is idem.Record.Predict at the moment when the record was judged. It is "" for a damaged record.
func (f *Found) Action() idem.Action { return shown.State(f.State).Action(&f.Record) }

// NextCall says what the next call does about an interrupted attempt, as words that follow "The next call". It is "" for
// every other record.
func (f *Found) NextCall() string {
	switch action := f.Action(); {
	case !action.Interrupted():
		return ""
	case !idem.StandsForWork(f.BuiltinKind()): // a lock
		return "takes it"
	default:
		return action.Words()
	}
}

// LeftOpen reports whether the record is that of work which was interrupted, also if the next call deals with that.
func (f *Found) LeftOpen() bool {
	return f.Action().Interrupted() && idem.StandsForWork(f.BuiltinKind())
}
