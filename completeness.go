package idem

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/idembolt/idem/internal/convention/naming"
	"github.com/idembolt/idem/internal/core/retry"
)

// checkAgain is how long callers wait for the newest check before they send another, because its connection may be dead.
const checkAgain = 250 * time.Millisecond

// errCheckStopped makes a caller check alone. Predict and Forget work on a closed guard whose store
// is still open.
var errCheckStopped = errors.New("the guard no longer shares checks")

// completeness is when a guard has last seen that its store has all of its records. Without them it would run what was done: after a
// service went back to its last release, or in a process that was forgotten when the others were restarted. See package migrate.
type completeness struct {
	seen   atomic.Pointer[time.Time]
	asking sync.Mutex // held by the caller that refreshes seen

	mu       sync.Mutex
	sent     uint64        // the number of the newest check
	due      time.Time     // when waiting callers may send another
	changed  chan struct{} // closed when a check ends; nil until a caller waits
	answered uint64        // the number of the newest shared check that has an answer
	answer   error
	shared   map[uint64]sharedCheck // those in flight, by number
	stopped  bool
}

// sharedCheck is a goroutine whose answer serves every caller that was waiting when it started.
type sharedCheck struct {
	cancel context.CancelFunc
	done   chan struct{}
}

// age is how old the last answer is.
func (c *completeness) age() time.Duration {
	seen := c.seen.Load()
	if seen == nil {
		return naming.MigrationNotice
	}
	now := time.Now()
	return max(now.Sub(*seen), now.Round(0).Sub(seen.Round(0))) // only the wall clock goes on while the machine sleeps
}

// check returns ErrElsewhere if some of the store's records have moved. Its answer is never older
// than naming.MigrationNotice.
func (c *completeness) check(ctx context.Context, store Store) error {
	age := c.age()
	if age < naming.MigrationNotice/2 {
		return nil
	}
	switch {
	case c.asking.TryLock():
		defer c.asking.Unlock()
	case age < naming.MigrationNotice:
		return nil // another caller is checking
	case retry.OnServer(store): // if every caller asked, a slow server would never catch up
		if err := c.askTogether(ctx, store); !errors.Is(err, errCheckStopped) {
			return err
		}
	}
	return c.askAlone(ctx, store)
}

func (c *completeness) askAlone(ctx context.Context, store Store) error {
	c.mu.Lock()
	number := c.begin()
	c.mu.Unlock()

	asked := time.Now()
	err := askComplete(ctx, store)

	c.mu.Lock()
	defer c.mu.Unlock()
	c.end(number, asked, err)
	return err
}

// askTogether waits for a recent answer, or for that of a check that was sent after the call began, which is as good as the caller's
// own. Each caller starts at most one check, and only when one is due.
func (c *completeness) askTogether(ctx context.Context, store Store) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	arrived := c.sent
	var cancel context.CancelFunc // of the check that this caller has started
	defer func() {
		if cancel != nil {
			time.AfterFunc(retry.Limit, cancel) // others may still need it, but the store may have no timeout
		}
	}()
	for {
		switch {
		case c.answered > arrived:
			return c.answer
		case c.age() < naming.MigrationNotice:
			return nil
		case ctx.Err() != nil:
			return ctx.Err()
		case c.stopped:
			return errCheckStopped
		case cancel != nil:
			c.wait(ctx, nil)
		case time.Now().Before(c.due):
			c.wait(ctx, time.After(time.Until(c.due)))
		default:
			cancel = c.share(ctx, store)
		}
	}
}

// wait releases c.mu until a check ends, due fires or ctx ends.
func (c *completeness) wait(ctx context.Context, due <-chan time.Time) {
	if c.changed == nil {
		c.changed = make(chan struct{})
	}
	changed := c.changed
	c.mu.Unlock()
	defer c.mu.Lock()
	select {
	case <-changed:
	case <-due:
	case <-ctx.Done():
	}
}

// share starts a check that outlives ctx: the callers that have waited longest have the least time left. It requires c.mu.
func (c *completeness) share(ctx context.Context, store Store) context.CancelFunc {
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	done := make(chan struct{})
	number := c.begin()
	if c.shared == nil {
		c.shared = make(map[uint64]sharedCheck)
	}
	c.shared[number] = sharedCheck{cancel: cancel, done: done}
	go func() {
		defer close(done)
		asked := time.Now()
		err := askComplete(ctx, store)

		c.mu.Lock()
		defer c.mu.Unlock()
		delete(c.shared, number)
		if ctx.Err() == nil && number > c.answered {
			c.answered, c.answer = number, err
		}
		c.end(number, asked, err)
	}()
	return cancel
}

// begin returns the number of a check that is about to be sent. It requires c.mu.
func (c *completeness) begin() uint64 {
	c.sent++
	c.due = time.Now().Add(checkAgain)
	return c.sent
}

// end records the end of a check and wakes the waiting callers. It requires c.mu.
func (c *completeness) end(number uint64, asked time.Time, err error) {
	if seen := c.seen.Load(); err == nil && (seen == nil || !asked.Before(*seen)) {
		c.seen.Store(&asked)
	}
	if number == c.sent {
		c.due = time.Time{}
	}
	if c.changed != nil {
		close(c.changed)
		c.changed = nil
	}
}

// stop cancels the shared checks, and waits for them until ctx ends.
func (c *completeness) stop(ctx context.Context) {
	c.mu.Lock()
	c.stopped = true
	shared := c.shared
	c.shared = nil
	c.mu.Unlock()
	for _, check := range shared {
		check.cancel()
	}
	for _, check := range shared {
		select {
		case <-check.done:
		case <-ctx.Done():
		}
	}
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
		{naming.ArrivingID, naming.PhaseMoved, "a migration is in progress, pass both stores to migrate.Move until its Copy has returned nil"},
		{naming.LeavingID, naming.PhaseBefore, "use the destination store"},
	} {
		rec, err := store.Get(ctx, Key{Scope: naming.MigrationScope, ID: note.id})
		phase, _, _ := strings.Cut(string(rec.Value), " ")
		if phase == naming.PhaseSwitching && StoreNow(store).Sub(rec.UpdatedAt) > naming.MigrationNoticeEnds {
			phase = naming.PhaseBefore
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
