// Package periodic protects a batch in a calendar period from the calls of other periods and zones,
// and from the expiry of its records.
package periodic

import (
	"context"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/period"
	"github.com/idembolt/idem/internal/stores/bulk"
	"github.com/idembolt/idem/lock"
)

// Call is one call of a batch in a calendar period. Admit and Leave also accept a nil Call.
type Call struct {
	Store  idem.Store
	Turns  bulk.Turns
	Period period.Current
	// Job is the scope without the period.
	Job string
	// Scope is that of the items. Adopt and Enter may change it to that of another zone.
	Scope string
	// Kind and Retention are those of the items' records.
	Kind      string
	Retention time.Duration
	// Lease is that of the call's lock, or 0 for the default.
	Lease time.Duration
	// Wait limits the wait for another period. Enter sets Waited to the part that it has used.
	Wait, Waited time.Duration
	// Note, if not nil, reports that the call begins to wait.
	Note func(string)
	// Survivors, if not nil, describes the processes that still work for a record, or returns "".
	Survivors func(*idem.Record) string

	locks   *lock.Locks
	key     idem.Key // of the lock
	held    *lock.Held
	renewer *renewer
}

// Error is why a call, or the rest of its items, cannot run in its period.
type Error struct {
	text string
	// Busy means that a call of another period is in progress, and Ended that the period is over.
	Busy, Ended bool
}

// Error returns the reason as text.
func (e *Error) Error() string { return e.text }

// Is matches idem.ErrInProgress if e is Busy.
func (e *Error) Is(target error) bool { return e.Busy && target == idem.ErrInProgress }

// Enter waits until no call of another period is in progress. Unless it fails, the caller must call
// Leave. A call that runs nothing needs only Adopt.
func (c *Call) Enter(ctx context.Context) error {
	if err := c.openLocks(); err != nil {
		return err
	}
	if err := c.await(ctx); err != nil {
		return err
	}
	c.renewer = startRenewer(ctx, c)
	return nil
}

// Admit returns why no item may start now, or nil.
func (c *Call) Admit(ctx context.Context) error {
	if c == nil {
		return nil
	}
	if err := c.confirm(ctx); err != nil {
		return err
	}
	return c.renewer.confirm()
}

// Leave lets the calls of other periods begin.
func (c *Call) Leave() {
	if c != nil {
		c.renewer.stop()
		c.release()
	}
}
