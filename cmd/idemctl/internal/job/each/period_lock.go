package each

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/convention/period"
	"github.com/idembolt/idem/internal/core/retry"
	"github.com/idembolt/idem/internal/human"
	"github.com/idembolt/idem/internal/inspect/resolve"
	"github.com/idembolt/idem/internal/schedule/ledger"
	"github.com/idembolt/idem/lock"
)

const (
	// periodLockScope holds a lock named SCOPE/RANDOM for each call of a calendar period that is in
	// progress. This is a stored format.
	periodLockScope = "each.call"
	// renewalPoll is how often a call that was suspended checks whether its lock has been renewed.
	renewalPoll = 20 * time.Millisecond
)

// periodLock keeps the calls of different periods of a job apart, while those of one period share
// the work. A call announces itself with a lock and then looks for the others, so that of two calls
// that start together at least one yields.
type periodLock struct {
	store  idem.Store
	flags  *eachFlags
	locks  *lock.Locks
	key    idem.Key
	held   *lock.Held
	waited time.Duration
}

// rival is a call of another period that is in progress. It is zero if there is none.
type rival struct {
	scope     string
	survivors string // describes a command that has outlived the call
}

func newPeriodLock(store idem.Store, f *eachFlags) (*periodLock, error) {
	guard, err := idem.New(store) // the guard of the items would keep a released lock, as it keeps failures
	if err != nil {
		return nil, err
	}
	var opts []lock.Option
	if f.LeaseSet {
		opts = append(opts, lock.WithTTL(f.Lease))
	}
	locks, err := lock.New(guard, periodLockScope, opts...)
	return &periodLock{store: store, flags: f, locks: locks}, err
}

// await takes the lock. It waits until the period ends, or for --wait if that is given and shorter.
// A call that has not waited keeps its period, so that one at the last moment is not lost.
func (l *periodLock) await(ctx context.Context, note func(string)) error {
	f, began := l.flags, time.Now()
	limit := f.period.End
	if deadline := began.Add(f.waitOthers); f.WaitSet && deadline.Before(limit) {
		limit = deadline
	}
	for first := true; ; first = false {
		other, err := l.take(ctx)
		if err != nil || other.scope == "" {
			return err
		}
		left := time.Until(limit)
		if left <= 0 {
			return app.Fail(app.ExitRunInProgress, "the same command again when that has finished",
				"%s did not run: %s is in progress elsewhere%s", f.Scope, other.scope, other.survivors)
		}
		if first {
			note(fmt.Sprintf("%s is in progress: waiting up to %s for it to finish%s", other.scope, human.Age(left), other.survivors))
		}
		if !period.Pause(ctx, left) {
			return context.Cause(ctx)
		}
		l.waited = time.Since(began)
		if f.periodEnded() {
			return app.Fail(app.ExitRunInProgress, currentPeriodAdvice, "%s did not run: %w, %s%s", f.Scope, period.ErrEnded, other.scope, other.survivors)
		}
	}
}

// take takes the lock unless there is a rival. It looks again after it has yielded: of two calls
// that yield to each other, the last to withdraw must run even with --wait 0.
func (l *periodLock) take(ctx context.Context) (rival, error) {
	for {
		if err := l.flags.adoptScope(ctx, l.store); err != nil {
			return rival{}, err
		}
		other, err := l.findRival(ctx)
		if err != nil || other.scope != "" {
			return other, err
		}
		l.key = idem.Key{Scope: periodLockScope, ID: l.flags.Scope + "/" + rand.Text()}
		l.held, err = l.locks.TryLock(ctx, l.key.ID)
		if err != nil {
			return rival{}, err
		}
		other, err = l.findRival(ctx)
		if announced := l.flags.Scope; err == nil && other.scope == "" {
			err = l.flags.adoptScope(ctx, l.store) // a call in another zone may have come and gone
			if err == nil && l.flags.Scope == announced {
				return rival{}, nil
			}
		}
		l.release()
		if err != nil {
			return rival{}, err
		}
		if !period.Pause(ctx, time.Second) {
			return rival{}, context.Cause(ctx)
		}
	}
}

// findRival reads the locks of the job, and removes those that killed calls have left.
func (l *periodLock) findRival(ctx context.Context) (rival, error) {
	calls := idem.Key{Scope: periodLockScope, ID: period.Scope(l.flags.jobName, "")}
	for rec, err := range l.store.Scan(ctx, idem.Query{Prefix: calls.String()}) {
		if err != nil && rec.Key == (idem.Key{}) {
			return rival{}, err
		}
		scope, _, _ := strings.Cut(rec.Key.ID, "/")
		if err != nil || rec.BuiltinKind() != kind.Lock || !l.flags.period.SameJob(l.flags.Scope, scope) {
			continue
		}
		other := rival{scope: scope}
		if !l.active(rec) {
			other, err = l.removeAbandoned(ctx, rec, scope)
		}
		if err != nil || other.scope != "" && scope != l.flags.Scope {
			return other, err
		}
	}
	return rival{}, nil
}

// active reports whether the owner of a record may still be at work.
func (l *periodLock) active(rec idem.Record) bool {
	return rec.State == idem.Processing && (idem.Running(l.store, rec) || period.Suspended(rec.Owner))
}

// removeAbandoned removes the lock of a call that is gone, unless an item of its scope is still running.
func (l *periodLock) removeAbandoned(ctx context.Context, abandoned idem.Record, scope string) (rival, error) {
	for rec, err := range ledger.ScanScope(ctx, l.store, scope) {
		if err != nil && rec.Key == (idem.Key{}) {
			return rival{}, err
		} else if err != nil {
			continue
		}
		if survivors := resolve.StillRunning(&rec); survivors != "" || l.active(rec) {
			return rival{scope: scope, survivors: survivors}, nil
		}
	}
	err := l.store.Delete(ctx, abandoned.Key, abandoned.Version)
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
func (l *periodLock) confirm(ctx context.Context) error {
	for l.held.Err() == nil {
		rec, err := l.store.Get(ctx, l.key)
		if errors.Is(err, idem.ErrNotFound) {
			break
		}
		if err != nil || idem.Running(l.store, rec) {
			return err
		}
		if !retry.Sleep(ctx, renewalPoll) {
			return context.Cause(ctx)
		}
	}
	return app.Fail(app.ExitRunFailure, "the same command again",
		"the lock of %s was removed or could not be renewed, so a call of another period may be running", l.flags.Scope)
}

func (l *periodLock) release() {
	_ = l.held.Unlock(context.Background()) // the next call removes a lock that remains
}
