package tiered

import (
	"context"
	"errors"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/testkit/interleave"
)

// operation is what a process does to a key, as a guard or a person would: it reads it first, and then goes on by what it
// has found. The zero value is none.
type operation struct {
	kind purpose
	slot int
	next call
	rec  idem.Record // as it was read, or as it was claimed
}

// purpose is what an operation is for.
type purpose byte

const (
	work    purpose = iota + 1 // run a function under the key, again if an attempt was interrupted
	purge                      // remove a result
	correct                    // change a result
)

// call is one call of the Store.
type call byte

const (
	get call = iota
	create
	takeOver
	finish
	remove
	change
)

func (k purpose) String() string { return [...]string{"", "work", "purge", "correct"}[k] }

func (c call) String() string {
	return [...]string{"Get", "Create", "Swap an interrupted attempt", "Swap its own attempt", "Delete", "Swap a result"}[c]
}

// operate makes the next call of the Store, and says in p what follows.
func (m *model) operate(p *process, owner string) {
	op, key := &p.op, interleave.Keys[p.op.slot]
	own := &p.own[op.slot]
	claim := idem.Record{Key: key, State: idem.Processing, Owner: owner, LeaseUntil: start.Add(forever), ExpiresAt: start.Add(forever)}
	var err error
	switch op.next {
	case get:
		op.rec, err = m.get(key, *own)
		m.choose(op, err)
		return
	case create:
		claim, err = m.store.Create(context.Background(), claim)
	case takeOver:
		claim, err = m.swap(op.rec.Version, claim, own)
	case finish:
		result := op.rec
		result.State, result.Value, result.ExpiresAt = idem.Completed, []byte(owner), m.retention()
		_, _ = m.swap(op.rec.Version, result, own)
	case remove:
		if err := m.store.Delete(context.Background(), key, op.rec.Version); err == nil {
			*own = op.rec.Version + 1
		}
	case change:
		op.rec.Note = "corrected"
		_, _ = m.swap(op.rec.Version, op.rec, own)
	}
	if claimed := op.next == create || op.next == takeOver; !claimed || err != nil {
		*op = operation{}
		return
	}
	m.run(claim)
	op.next, op.rec = finish, claim
}

// choose says what follows after the key was read.
func (m *model) choose(op *operation, err error) {
	switch {
	case op.kind == work && errors.Is(err, idem.ErrNotFound):
		op.next = create
	case op.kind == work && err == nil && op.rec.State == idem.Processing && !m.world.alive(op.rec.Owner):
		op.next = takeOver
	case op.kind == purge && err == nil && op.rec.State == idem.Completed:
		op.next = remove
	case op.kind == correct && err == nil && op.rec.State == idem.Completed:
		op.next = change
	default:
		*op = operation{}
	}
}

// swap keeps account of what the process has written itself.
func (m *model) swap(version uint64, rec idem.Record, own *uint64) (idem.Record, error) {
	stored, err := m.store.Swap(context.Background(), version, rec)
	if err == nil {
		*own = stored.Version
	}
	return stored, err
}

// get reads the key and checks what the package promises of every answer.
func (m *model) get(key idem.Key, own uint64) (idem.Record, error) {
	rec, err := m.store.Get(context.Background(), key)
	if err != nil {
		return rec, err
	}
	switch {
	case rec.Expired(m.began.now):
		m.fail("version %d was returned after it had expired", rec.Version)
	case rec.Version < m.began.earlier:
		m.fail("version %d was returned, but for more than MaxAge it has been %d", rec.Version, m.began.earlier)
	case rec.Version < own && !m.world.lossy:
		m.fail("version %d was returned to the process that has made it %d", rec.Version, own)
	case rec.Version < m.began.lowest && !m.world.lossy && !m.world.unsteady:
		m.fail("version %d was returned, but it had been %d before the call", rec.Version, m.began.lowest)
	}
	return rec, nil
}

// run stands for the function that must not run twice.
func (m *model) run(claim idem.Record) {
	rec, err := m.world.back.Get(claim.Key, m.world.now())
	switch {
	case m.world.now().Before(m.world.finished[interleave.Slot(claim.Key)]):
		m.fail("the function runs, and there is a result")
	case err != nil || rec.Owner != claim.Owner:
		m.fail("the function runs, and the key is not claimed for it")
	}
}
