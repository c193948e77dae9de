package admin

import (
	"context"
	"errors"
	"time"

	"github.com/idembolt/idem"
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
	grace bool
}

// NewJudge returns a judge of the records of a store, as it is now. grace says that some may count longer than they say:
// see idem.BoltInfo.GraceUntil.
func NewJudge(s idem.Store, grace bool) Judge {
	return Judge{store: s, now: idem.StoreNow(s), grace: grace}
}

// Now is the time of the store that is judged by.
func (j Judge) Now() time.Time { return j.now }

// Look judges what a Scan has yielded: a record, or its key and what keeps it from being read.
func (j Judge) Look(ctx context.Context, rec idem.Record, damage error) Found {
	state, ownerAlive := j.state(ctx, &rec, damage)
	return Found{Record: rec, State: state, OwnerAlive: ownerAlive, Damage: damage}
}

func (j Judge) state(ctx context.Context, rec *idem.Record, damage error) (state string, ownerAlive *bool) {
	if damage != nil {
		return StateDamaged, nil
	}
	state = rec.State.String()
	if rec.State == idem.Processing {
		alive := true
		if l, ok := j.store.(idem.Liveness); ok {
			alive = l.Alive(procid.OfOwner(rec.Owner))
		}
		ownerAlive = &alive
		if !idem.Running(j.store, *rec) {
			state = idem.Interrupted.String()
		}
	}
	if state == idem.Interrupted.String() {
		if _, refused := nextCall(rec); !refused {
			state = StateRetryable
		}
	}
	if j.expired(ctx, rec) {
		state = StateExpired
	}
	return state, ownerAlive
}

// NextCall says what the next call does about an interrupted attempt, as words that follow "The next call". It is "" for
// every other record.
func (f *Found) NextCall() string {
	if f.State != idem.Interrupted.String() && f.State != StateRetryable {
		return ""
	}
	does, _ := nextCall(&f.Record)
	return does
}

// LeftOpen reports whether the record is that of work which was interrupted, also if the next call deals with that.
func (f *Found) LeftOpen() bool { return f.NextCall() != "" && idem.StandsForWork(f.BuiltinKind()) }

// nextCall judges an interrupted attempt for everybody who shows or counts records. A refused call means that a person has
// to settle the key.
func nextCall(rec *idem.Record) (does string, refused bool) {
	rerun := rec.Resume || rec.OnInterrupted == idem.RecoveryRerun
	switch {
	case !idem.StandsForWork(rec.BuiltinKind()): // a lock
		return "takes it", false
	case rerun && len(rec.Steps) > 0:
		return "continues after the last finished step", false
	case rerun:
		return "runs the work again", false
	case rec.OnInterrupted == idem.RecoveryReconcile:
		return "reconciles the outcome", false
	}
	return "is rejected", true
}

// expired asks the store only where its answer may differ from the record's: what ran out while the service was
// down still answers for a while.
func (j Judge) expired(ctx context.Context, rec *idem.Record) bool {
	if !rec.Expired(j.now) || !j.grace {
		return rec.Expired(j.now)
	}
	_, err := j.store.Get(ctx, rec.Key)
	return errors.Is(err, idem.ErrNotFound)
}
