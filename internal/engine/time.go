package engine

import (
	"context"
	"errors"
	"time"

	"github.com/idembolt/idem/internal/engine/boltfile"
	"github.com/idembolt/idem/internal/engine/clock"
	"github.com/idembolt/idem/internal/engine/format"
)

// source returns the clocks of the machine.
func (h Hooks) source() clock.Source {
	if h.Machine != nil {
		return h.Machine
	}
	return clock.System(h.Wall)
}

// wall reads the wall clock alone, which takes no system call.
func (h Hooks) wall() time.Time {
	if h.Machine == nil && h.Wall == nil {
		return time.Now().Round(0)
	}
	return h.source()().Wall
}

// clockIsSaved reports whether the file has what this opening has learned about the clocks.
func (db *DB) clockIsSaved() bool {
	return db.wrote.Load() || db.clock.Machine().Continues(&db.foundMachine)
}

// startClock resumes store time. Only a commit records the opening.
func (db *DB) startClock(m clock.Machine, last format.State) {
	source := db.config.Hooks.source()
	if last.Version == 0 { // no retention to protect
		if wall := source().Wall; wall.After(last.Time.Now) {
			last.Time.Now = wall
		}
	}
	db.clock = m.Start(source, last.Time, db.config.Grace, db.config.Visitor)
	if db.savedMachine.Store(db.clock.Machine()); db.clock.Machine().SetBack(&m) {
		db.savedMachine.Store(&m) // saveClock must record the step: until then, time stalls for every opening
	}
}

// LeftOpen reports whether the previous service exited without Close.
func (db *DB) LeftOpen() bool { return db.foundMachine.Serving() }

// UseGrace records the opening if an answer has relied on an item with that expiry, which only the grace period keeps. A program that
// commits nothing else would otherwise get a new grace period at every start.
func (db *DB) UseGrace(ctx context.Context, expires time.Time) {
	if !db.wrote.Load() && !expires.After(db.clock.GraceUntil()) && !db.clock.Now().Before(expires) {
		db.recordGrace(ctx)
	}
}

// Full is UseGrace for a write that was rejected with ErrFull. See clock.Clock.Full.
func (db *DB) Full(ctx context.Context) {
	if db.clock.Full(); !db.wrote.Load() || db.clock.Machine() != db.savedMachine.Load() {
		db.recordGrace(ctx)
	}
}

func (db *DB) recordGrace(ctx context.Context) {
	const tries = 3 // a disk without a reserve must not slow down every call
	if db.config.ReadOnly || !db.clock.Now().Before(db.clock.GraceUntil()) || db.graceTries.Add(1) > tries {
		return
	}
	_ = db.write(ctx, &write{direct: true, plan: func(b *batch) error { b.recordTime(); return nil }}) // else the next opening tries
}

// saveClock commits a step of the wall clock, which would look like downtime after a power failure. The log has no place
// for it. On a full disk the next call tries again.
func (db *DB) saveClock() error {
	if db.clock.Observe(); db.config.ReadOnly || db.clock.Machine() == db.savedMachine.Load() {
		return nil
	}
	err := db.updateClock(func(*format.State) {})
	if errors.Is(err, boltfile.ErrNoSpace) {
		return nil
	}
	return db.readError(err)
}

// putMachine writes the machine's clocks in the first commit of an opening, and whenever they have changed. It returns what the
// file then has.
func (db *DB) putMachine(meta format.Meta) *clock.Machine {
	if m := db.clock.Machine(); db.wrote.Load() && m == db.savedMachine.Load() {
		return m
	}
	db.clock.Confirm()
	m := db.clock.Machine()
	meta.Set(format.MetaMachine, m.Encode())
	return m
}

// MoveTime durably moves store time by d and ends all grace periods. It is for a visitor with no other call in progress.
func (db *DB) MoveTime(d time.Duration) error {
	if d == 0 {
		return nil
	}
	db.clock.Move(d)
	now := db.clock.Now()
	err := db.update(false, now, func(tx *format.Tx) error {
		served := tx.State.Time.ServedUntil
		if !served.IsZero() {
			served = now
		}
		tx.State.Time = clock.State{Now: now, ServedUntil: served}
		return nil
	}, nil)
	if err != nil {
		return db.poison(full(err)) // no later commit may record half of the move
	}
	return nil
}
