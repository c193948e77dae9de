package migrate

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/naming"
	"github.com/idembolt/idem/internal/stores/capability"
)

// Move returns a Store for two that stay the caller's, who closes them after it was used. It goes on where other processes are: the old store
// decides until one of them calls Switch.
//
// The new store needs the secret of the old one, or every repeat would be a mismatch: open it with the old one's as
// Config.Secret. It must be an idem.VersionSkipper, and empty. Move returns idem.ErrElsewhere if the old store itself waits for records
// of another one, or if its records have moved to a store that is not the given one. It returns another error if the old one is a file with
// rows of the caller's own, which cannot move record by record, and idem.ErrNoTransactions if an inbox uses the old store: see Offline.
//
// Move marks the new store immediately, and a guard on that store alone is rejected until Copy has
// finished. Only Switch checks that it is empty, so do not begin a move to a store that is in use.
func Move(ctx context.Context, from, to idem.Store) (*Store, error) {
	return newStore(ctx, from, to, false)
}

func newStore(ctx context.Context, from, to idem.Store, offline bool) (*Store, error) {
	s := &Store{from: &side{from, capability.OptionalOf(from)}, to: &side{to, capability.OptionalOf(to)}, offline: offline}
	s.known.Store(int32(Before))
	if _, ok := to.(idem.VersionSkipper); !ok {
		return nil, fmt.Errorf("move records: the new store, a %T, does not implement idem.VersionSkipper: fencing tokens would decrease", to)
	}
	if !bytes.Equal(s.from.Secret(), s.to.Secret()) {
		return nil, errors.New("move records: the stores have different secrets, so every duplicate would be a mismatch: " +
			"begin the new store with Config.Secret set to that of the old one")
	}
	if err := s.begin(ctx); err != nil {
		return nil, fmt.Errorf("move records: %w", err)
	}
	return s, nil
}

// begin joins the move, or begins it.
func (s *Store) begin(ctx context.Context) error {
	arrived, err := noted(ctx, s.to, arriving) // first: it is written last
	if err != nil {
		return err
	}
	left, err := noted(ctx, s.from, leaving)
	if err != nil {
		return err
	}
	if left.phase >= Moving && left.target != arrived.target {
		return errTarget
	}
	if left.phase < Moving {
		if err := complete(ctx, s.from); err != nil {
			return err
		}
		if arrived.phase >= Moving {
			return fmt.Errorf("%w: the new one knows that it has taken over", errForgotten)
		}
		if err := s.checkTransactions(ctx); err != nil {
			return err
		}
	}
	for arrived.version == 0 {
		arrived = note{phase: Before, target: rand.Text()}
		arrived.version, err = arrived.write(ctx, s.to, arriving)
		if errors.Is(err, idem.ErrConflict) { // another process was faster
			arrived, err = noted(ctx, s.to, arriving)
		}
		if err != nil {
			return err
		}
	}
	s.target = arrived.target
	if arrived.phase < left.phase { // whoever has changed that one may have died
		if err := s.raise(ctx, s.to, arriving, left.phase); err != nil {
			return err
		}
	}
	if err := s.raise(ctx, s.from, leaving, Before); err != nil {
		return err
	}
	_, err = s.look(ctx)
	return err
}

// versionsAhead is by how much the versions of the new store begin above the last one that was seen of the old one. That has time to go on
// until the new one takes over, and Redis counts each part of its keys for itself, by a clock that may have been set back: in
// microseconds this is eleven days.
const versionsAhead = 1_000_000_000_000

// Switch has the new store decide from now on, for all processes. It may be called by each of them, and does nothing if that was
// done. Before, every process that uses the old store must do so through a Store of this package. A guard on the old store alone runs
// nothing any more: its calls fail with idem.ErrElsewhere. Switch first waits 4 seconds, so that
// such a guard notices.
func (s *Store) Switch(ctx context.Context) error {
	for {
		err := s.takeOver(ctx)
		if errors.Is(err, idem.ErrConflict) {
			continue // another process is at it
		}
		if err == nil {
			_, err = s.look(ctx)
		}
		if err != nil {
			return fmt.Errorf("switch to the new store: %w", err)
		}
		return nil
	}
}

// takeOver makes the new store the one that decides, unless it does. It returns idem.ErrConflict if another process does the same.
func (s *Store) takeOver(ctx context.Context) error {
	now, err := noted(ctx, s.from, leaving)
	if err != nil || now.phase != Before {
		return err
	}
	if apart := idem.StoreNow(s.to).Sub(idem.StoreNow(s.from)).Abs(); apart > maxClockDifference {
		return fmt.Errorf("the clocks of the two stores are %s apart, so leases would be misjudged: synchronize them (NTP; for a file, also idemctl reset-clock)", apart)
	}
	earlier, err := noted(ctx, s.to, leaving)
	if err != nil {
		return err
	}
	if err := s.checkEmpty(ctx); err != nil {
		return err
	}
	if err := s.checkTransactions(ctx); err != nil { // again: the previous release may have run since Move
		return err
	}
	noticed := time.Now()
	if now, err = s.giveNotice(ctx, now); err != nil || now.phase != Before {
		return err
	}
	if err := s.to.Store.(idem.VersionSkipper).SkipVersions(ctx, now.version+versionsAhead); err != nil {
		return err
	}
	if earlier.version != 0 { // a move the other way, which has ended
		if err := s.to.Delete(ctx, leaving, earlier.version); err != nil && !isAnswer(err) {
			return err
		}
	}
	if time.Since(noticed) > naming.MigrationNoticeEnds/2 {
		return idem.ErrConflict // this process stood still: guards that have stopped may go on soon
	}
	now.phase, now.closed, now.target = Moving, false, s.target
	if _, err := now.write(ctx, s.from, leaving); err != nil {
		return err
	}
	return s.raise(ctx, s.to, arriving, Moving)
}

// giveNotice returns when no guard on the old store alone runs anything new, with what is noted then. The version of that shows how
// high those of the old store are.
func (s *Store) giveNotice(ctx context.Context, now note) (note, error) {
	now.closed, now.target = true, s.target
	version, err := now.write(ctx, s.from, leaving)
	if now.version = version; err != nil {
		return now, err
	}
	select {
	case <-time.After(naming.MigrationNotice + time.Second):
		return noted(ctx, s.from, leaving) // two processes may do this at the same time
	case <-ctx.Done():
		return now, ctx.Err()
	}
}

// checkEmpty refuses a new store that has records: they would be taken for newer ones than those of the old store.
func (s *Store) checkEmpty(ctx context.Context) error {
	for key, err := range held(ctx, s.to, idem.Query{}) {
		phase, unknown := s.look(ctx)
		if err := errors.Join(err, unknown); err != nil {
			return err
		}
		if phase != Before {
			return idem.ErrConflict // another process was faster, and they have come from the old store
		}
		return fmt.Errorf("the new store has records already, such as %q: purge them, or choose one that is new", key.String())
	}
	return nil
}

// maxClockDifference is how far the clocks of the stores may be apart: a claim that is under way when the new store takes over
// has its lease by the clock of the old one.
const maxClockDifference = time.Second

// complete returns idem.ErrElsewhere for a store to which records are still to come.
func complete(ctx context.Context, store idem.Store) error {
	arrived, err := noted(ctx, store, arriving)
	if err == nil && (arrived.phase == Before || arrived.phase == Moving) {
		err = fmt.Errorf("%w: continue with migrate.Move until its Copy has returned nil", idem.ErrElsewhere)
	}
	return err
}
