package migrate

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/naming"
)

// Phase is how far a move is. It never goes back.
type Phase int32

const (
	// Before says that the old store decides. The new one is only marked as the destination.
	Before Phase = iota + 1
	// Moving says that the new store decides. It takes each record over from the old one before anything is done to it.
	Moving
	// Moved says that nothing is left in the old store, and it is not asked any more.
	Moved
)

// String returns the phase in a word.
func (p Phase) String() string {
	if p < Before || p > Moved {
		return fmt.Sprintf("Phase(%d)", int32(p))
	}
	return [...]string{naming.PhaseBefore, naming.PhaseMoving, naming.PhaseMoved}[p-Before]
}

// scope is that of the records that say how far a move is. The value of each is a Phase in a word.
const scope = naming.MigrationScope

var (
	leaving  = idem.Key{Scope: scope, ID: naming.LeavingID}
	arriving = idem.Key{Scope: scope, ID: naming.ArrivingID}
)

// Phase returns how far the move is, as this process knows it. While it is Before every call finds out whether it still is.
func (s *Store) Phase() Phase { return Phase(s.known.Load()) }

// look reads how far the move is.
func (s *Store) look(ctx context.Context) (Phase, error) {
	now, err := noted(ctx, s.from, leaving)
	switch {
	case err != nil:
		return 0, err
	case now.phase == 0:
		return 0, fmt.Errorf("%w: %q is gone from it", errForgotten, leaving.String())
	case now.phase >= Moving && now.target != s.target:
		return 0, errTarget
	}
	for {
		known := s.known.Load()
		if int32(now.phase) <= known || s.known.CompareAndSwap(known, int32(now.phase)) {
			return max(now.phase, Phase(known)), nil
		}
	}
}

var (
	errForgotten = errors.New("the old store has lost records")
	errTarget    = fmt.Errorf("%w: not the one that was given to migrate.Move, unless that has lost its data", idem.ErrElsewhere)
)

// note is what one of the two records says. The zero value stands for none.
type note struct {
	phase   Phase
	closed  bool   // in the phase Before: guards on the old store alone refuse to run anything
	target  string // names the new store, so that no process can take another one for it
	version uint64
}

// value is what a record has of the note.
func (n note) value() []byte {
	phase := n.phase.String()
	if n.closed {
		phase = naming.PhaseSwitching
	}
	return []byte(phase + " " + n.target)
}

// noted reads a note.
func noted(ctx context.Context, store idem.Store, key idem.Key) (note, error) {
	rec, err := store.Get(ctx, key)
	if errors.Is(err, idem.ErrNotFound) {
		return note{}, nil
	}
	if err != nil {
		return note{}, fmt.Errorf("read the migration phase: %w", err)
	}
	_, target, _ := strings.Cut(string(rec.Value), " ")
	for _, n := range [...]note{{phase: Before}, {phase: Before, closed: true}, {phase: Moving}, {phase: Moved}} {
		if n.target, n.version = target, rec.Version; bytes.Equal(n.value(), rec.Value) {
			return n, nil
		}
	}
	return note{}, fmt.Errorf("%w: %q has the value %q", idem.ErrFormat, key.String(), rec.Value)
}

// write writes the note over its version, or as a new one if that is 0. It returns the new version, or idem.ErrConflict.
func (n note) write(ctx context.Context, store idem.Store, key idem.Key) (uint64, error) {
	now := idem.StoreNow(store)
	rec := idem.Record{
		Key: key, State: idem.Completed, Kind: kind, CreatedAt: now, StartedAt: now, UpdatedAt: now,
		ExpiresAt: now.Add(100 * 365 * 24 * time.Hour), Value: n.value(),
	}
	var err error
	if n.version == 0 {
		rec, err = store.Create(ctx, rec)
	} else {
		rec, err = store.Swap(ctx, n.version, rec)
	}
	return rec.Version, err
}

// raise notes the phase, unless a later one is noted.
func (s *Store) raise(ctx context.Context, store idem.Store, key idem.Key, phase Phase) error {
	for {
		now, err := noted(ctx, store, key)
		if err != nil || now.phase >= phase {
			return err
		}
		_, err = note{phase: phase, target: s.target, version: now.version}.write(ctx, store, key)
		if !errors.Is(err, idem.ErrConflict) {
			return err
		}
	}
}

// forget removes a note about a move that is over.
func forget(ctx context.Context, store idem.Store, key idem.Key) error {
	for {
		now, err := noted(ctx, store, key)
		if err != nil || now.version == 0 {
			return err
		}
		if err := store.Delete(ctx, key, now.version); err == nil || !isAnswer(err) {
			return err
		}
	}
}
