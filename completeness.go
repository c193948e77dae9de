package idem

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/idembolt/idem/internal/convention/moving"
)

// completeness is when a guard has last seen that its store has all of its records. Without them it would run what was done: after a
// service went back to its last release, or in a process that was forgotten when the others were restarted. See package migrate.
type completeness struct {
	seen   atomic.Pointer[time.Time]
	asking sync.Mutex
}

// age is how old the last answer is.
func (c *completeness) age() time.Duration {
	seen := c.seen.Load()
	if seen == nil {
		return moving.Notice
	}
	now := time.Now()
	return max(now.Sub(*seen), now.Round(0).Sub(seen.Round(0))) // only the wall clock goes on while the machine sleeps
}

// check returns ErrElsewhere for a store of which records are elsewhere. Its answer is never older than moving.Notice.
func (c *completeness) check(ctx context.Context, store Store) error {
	age := c.age()
	if age < moving.Notice/2 {
		return nil
	}
	if c.asking.TryLock() {
		defer c.asking.Unlock()
	} else if age < moving.Notice {
		return nil // somebody asks
	}
	asked := time.Now()
	if err := askComplete(ctx, store); err != nil {
		return err
	}
	c.seen.Store(&asked)
	return nil
}

// first is the check of a new guard. A store that cannot be used now, or is slow to answer, is asked again before a function runs: calls then say
// what is wrong.
func (c *completeness) first(store Store) error {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	if err := c.check(ctx, store); errors.Is(err, ErrElsewhere) {
		return err
	}
	return nil
}

func askComplete(ctx context.Context, store Store) error {
	for _, note := range [...]struct{ id, complete, why string }{
		{moving.Arriving, moving.Moved, "a migration is in progress, pass both stores to migrate.Move until its Copy has returned nil"},
		{moving.Leaving, moving.Before, "use the destination store"},
	} {
		rec, err := store.Get(ctx, Key{Scope: moving.Scope, ID: note.id})
		phase, _, _ := strings.Cut(string(rec.Value), " ")
		if phase == moving.Switching && StoreNow(store).Sub(rec.UpdatedAt) > moving.NoticeEnds {
			phase = moving.Before
		}
		switch {
		case errors.Is(err, ErrNotFound):
		case err != nil:
			return fmt.Errorf("find out whether the store has all of its records: %w", err)
		case phase != note.complete:
			return fmt.Errorf("%w: %s", ErrElsewhere, note.why)
		}
	}
	return nil
}
