package migrate

import (
	"context"
	"errors"
	"time"

	"github.com/idembolt/idem"
)

// kind marks the records that this package makes for itself.
const kind = "idem.migrate"

// placeLife is how long a place is held. It bounds what a process that crashes leaves, nothing else: a record is
// only put in a place that is still held.
const placeLife = 10 * time.Second

// isPlace tells whether a record in the new store is only a place for one of the old store.
func isPlace(rec idem.Record) bool { return rec.BuiltinKind() == kind && rec.Key.Scope != scope }

// bring moves the record of the key from the old store to the new one, if there is one. Any number of processes may do so at
// the same time, and stop at any step.
//
// First it takes a place in the new store, and reads the old one after that. What it has read can only be put in that very place. So
// a record that arrives late, when it has moved already and was removed since, finds its place gone.
func (s *Store) bring(ctx context.Context, key idem.Key) error {
	for {
		until := idem.StoreNow(s.to).Add(placeLife) // before anything is read: see finish
		old, err := s.from.Get(ctx, key)
		if errors.Is(err, idem.ErrNotFound) {
			return nil
		}
		if err != nil {
			return err
		}
		there, err := s.to.Create(ctx, idem.Record{Key: key, State: idem.Interrupted, Kind: kind, ExpiresAt: until})
		if err != nil && !errors.Is(err, idem.ErrConflict) {
			return err
		}
		if isPlace(there) {
			err = s.settle(ctx, there)
		} else { // the new store has decided over the key already: only the removal is missing
			err = s.from.Delete(ctx, key, old.Version)
		}
		if !isAnswer(err) { // else another process was faster with some step
			return err
		}
	}
}

// settle moves the record of the old store to its place, or removes the place if there is none: whoever has taken it, and has read
// the old store before that, must not find it.
func (s *Store) settle(ctx context.Context, place idem.Record) error {
	old, err := s.from.Get(ctx, place.Key)
	if errors.Is(err, idem.ErrNotFound) {
		return s.to.Delete(ctx, place.Key, place.Version)
	}
	if err != nil {
		return err
	}
	if _, err := s.to.Swap(ctx, place.Version, s.translated(old)); err != nil {
		return err
	}
	return s.from.Delete(ctx, place.Key, old.Version)
}

// translated returns the record with what is left of its lease and retention by the clock of the new store.
func (s *Store) translated(rec idem.Record) idem.Record {
	rec = rec.Carried()
	ahead := -idem.StoreNow(s.from).Sub(idem.StoreNow(s.to))
	moved := rec
	moved.ExpiresAt = rec.ExpiresAt.Add(ahead)
	if !rec.LeaseUntil.IsZero() {
		moved.LeaseUntil = rec.LeaseUntil.Add(ahead)
	}
	if moved.Validate() != nil { // at the end of time
		return rec
	}
	return moved
}
