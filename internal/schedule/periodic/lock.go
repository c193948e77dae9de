package periodic

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/convention/period"
	"github.com/idembolt/idem/internal/core/retry"
	"github.com/idembolt/idem/internal/human"
	"github.com/idembolt/idem/internal/schedule/ledger"
	"github.com/idembolt/idem/lock"
)

// A lock keeps the calls of different periods of a job apart, while those of one period share the
// work. A call announces itself with its lock and then looks for the others, so that of two calls
// that start together at least one yields.
const (
	// lockScope holds a lock named SCOPE/RANDOM for each call of a calendar period that is in
	// progress. This is a stored format.
	lockScope = "each.call"
	// renewalPoll is how often a call that was suspended checks whether its lock has been renewed.
	renewalPoll = 20 * time.Millisecond
)

// rival is a call of another period that is in progress. It is zero if there is none.
type rival struct {
	scope     string
	survivors string // describes a command that has outlived the call
}

// openLocks uses a separate guard, because that of the items may keep a released lock, as it keeps failures.
func (c *Call) openLocks() error {
	var secret []idem.Option
	if keeper, ok := c.Store.(idem.SecretKeeper); !ok || keeper.Secret() == nil {
		secret = append(secret, idem.WithSecret([]byte(rand.Text()))) // a lock has no input
	}
	guard, err := idem.New(c.Store, secret...)
	if err != nil {
		return err
	}
	var opts []lock.Option
	if c.Lease > 0 {
		opts = append(opts, lock.WithTTL(c.Lease))
	}
	c.locks, err = lock.New(guard, lockScope, opts...)
	return err
}

// await takes the lock. It waits until the period ends, or for Wait if that is shorter. A call that
// has not waited keeps its period, so that one at the last moment is not lost.
func (c *Call) await(ctx context.Context) error {
	began := time.Now()
	for first := true; ; first = false {
		other, err := c.take(ctx)
		if err != nil || other.scope == "" {
			return err
		}
		left := min(time.Until(c.Period.End), c.Wait-time.Since(began))
		if left <= 0 {
			return &Error{Busy: true, text: fmt.Sprintf("%s did not run: %s is in progress elsewhere%s", c.Scope, other.scope, other.survivors)}
		}
		if first && c.Note != nil {
			c.Note(fmt.Sprintf("%s is in progress: waiting up to %s for it to finish%s", other.scope, human.Age(left), other.survivors))
		}
		if !period.Pause(ctx, left) {
			return context.Cause(ctx)
		}
		c.Waited = time.Since(began)
		if c.Period.Ended() {
			return &Error{Busy: true, Ended: true, text: fmt.Sprintf("%s did not run: %v, %s%s", c.Scope, period.ErrEnded, other.scope, other.survivors)}
		}
	}
}

// take takes the lock unless there is a rival. It looks again after it has yielded: of two calls
// that yield to each other, the last to withdraw must run even if it may not wait.
func (c *Call) take(ctx context.Context) (rival, error) {
	for {
		if err := c.Adopt(ctx); err != nil {
			return rival{}, err
		}
		other, err := c.findRival(ctx)
		if err != nil || other.scope != "" {
			return other, err
		}
		c.key = idem.Key{Scope: lockScope, ID: c.Scope + "/" + rand.Text()}
		c.held, err = c.locks.TryLock(ctx, c.key.ID)
		if err != nil {
			return rival{}, err
		}
		other, err = c.findRival(ctx)
		if announced := c.Scope; err == nil && other.scope == "" {
			err = c.Adopt(ctx) // a call in another zone may have come and gone
			if err == nil && c.Scope == announced {
				return rival{}, nil
			}
		}
		c.release()
		if err != nil {
			return rival{}, err
		}
		if !period.Pause(ctx, time.Second) {
			return rival{}, context.Cause(ctx)
		}
	}
}

// findRival reads the locks of the job, and removes those that killed calls have left.
func (c *Call) findRival(ctx context.Context) (rival, error) {
	calls := idem.Key{Scope: lockScope, ID: period.Scope(c.Job, "")}
	for rec, err := range c.Store.Scan(ctx, idem.Query{Prefix: calls.String()}) {
		if err != nil && rec.Key == (idem.Key{}) {
			return rival{}, err
		}
		scope, _, _ := strings.Cut(rec.Key.ID, "/")
		if err != nil || rec.BuiltinKind() != kind.Lock || !c.Period.SameJob(c.Scope, scope) {
			continue
		}
		other := rival{scope: scope}
		if !c.active(rec) {
			other, err = c.removeAbandoned(ctx, rec, scope)
		}
		if err != nil || other.scope != "" && scope != c.Scope {
			return other, err
		}
	}
	return rival{}, nil
}

// active reports whether the owner of a record may still be at work.
func (c *Call) active(rec idem.Record) bool {
	return rec.State == idem.Processing && (idem.Running(c.Store, rec) || period.Suspended(rec.Owner))
}

// removeAbandoned removes the lock of a call that is gone, unless an item of its scope is still running.
func (c *Call) removeAbandoned(ctx context.Context, abandoned idem.Record, scope string) (rival, error) {
	for rec, err := range ledger.ScanScope(ctx, c.Store, scope) {
		if err != nil && rec.Key == (idem.Key{}) {
			return rival{}, err
		} else if err != nil {
			continue
		}
		var survivors string
		if c.Survivors != nil {
			survivors = c.Survivors(&rec)
		}
		if survivors != "" || c.active(rec) {
			return rival{scope: scope, survivors: survivors}, nil
		}
	}
	err := c.Store.Delete(ctx, abandoned.Key, abandoned.Version)
	switch {
	case errors.Is(err, idem.ErrConflict): // the call has resumed
		return rival{scope: scope}, nil
	case errors.Is(err, idem.ErrNotFound):
		return rival{}, nil
	}
	return rival{}, err
}

// confirm returns an error if the call has lost its lock. It asks the store, because a call on
// another host cannot distinguish a suspended call from a dead one.
func (c *Call) confirm(ctx context.Context) error {
	for c.held.Err() == nil {
		rec, err := c.Store.Get(ctx, c.key)
		if errors.Is(err, idem.ErrNotFound) {
			break
		}
		if err != nil || idem.Running(c.Store, rec) {
			return err
		}
		if !retry.Sleep(ctx, renewalPoll) {
			return context.Cause(ctx)
		}
	}
	return &Error{text: fmt.Sprintf(
		"the lock of %s was removed or could not be renewed, so a call of another period may be running", c.Scope)}
}

func (c *Call) release() {
	_ = c.held.Unlock(context.Background()) // the next call removes a lock that remains
}
