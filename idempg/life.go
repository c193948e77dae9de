package idempg

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/idembolt/idem"
)

const (
	// comeBack is how long the lock of a process must be free before others take the process for dead: a broken
	// connection is no death.
	comeBack = 700 * time.Millisecond
	// giveUp is how long a process without its lock tries to get it back. Even with probeEvery it is less than comeBack.
	giveUp = 500 * time.Millisecond
	// steady is how long a regained lock must be held before giveUp starts afresh. Others look twice, comeBack apart, and
	// would take two outages in quick succession for one.
	steady = 2 * comeBack
	// unconfirmedFor is how long a life can outlast its last probe. It is less than the 10 seconds for which nobody is taken
	// for dead after a restart, a failover or a dismissal, see statements.present.
	unconfirmedFor = 9 * time.Second
)

// life is the time through which others do not take this process for dead. One that is over never comes back: the process
// goes on under another identity.
type life struct {
	mu       sync.Mutex
	identity uint64 // what the lock is on
	locked   bool
	alive    context.Context
	end      context.CancelCauseFunc
	limit    *time.Timer // ends it, when the lock is not taken again

	lockedAt  time.Time
	giveUpAt  time.Time // of the last outage
	dismissed bool      // the last outage began with a dismissal
}

// errCutOff is why a life has ended.
var errCutOff = errors.New("this process has no connection to PostgreSQL")

func (l *life) begin() {
	l.identity, l.locked, l.giveUpAt = rand.Uint64(), false, time.Time{}
	l.alive, l.end = context.WithCancelCause(context.Background())
}

func (l *life) now() uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.identity
}

// held is called when the lock on an identity was taken.
func (l *life) held(identity uint64) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if identity != l.identity {
		return errCutOff // meanwhile: it begins again
	}
	l.stopLimit()
	l.locked, l.lockedAt = true, time.Now()
	return nil
}

// lost is called when the connection with the lock has ended. After a silence the server may have given it up before.
// confirmed is when the lock was last known to be held; dismissed is whether the server announced the end, see isDismissal.
func (l *life) lost(err error, confirmed time.Time, dismissed bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.giveUpAt.IsZero() || l.dismissed || time.Since(l.lockedAt) >= steady {
		l.giveUpAt = time.Now().Add(giveUp)
	}
	l.locked, l.dismissed = false, dismissed
	left := time.Until(confirmed.Add(unconfirmedFor))
	if !dismissed {
		left = min(time.Until(confirmed.Add(probeEvery+giveUp)), time.Until(l.giveUpAt))
	}
	if left <= 0 || pgconn.Timeout(err) {
		l.over(err)
		return
	}
	l.startLimit(left, err)
}

// unreachable is called when the server could not be connected to. That never gains time: others may still reach it, past a dead
// forwarder or during a smart shutdown. A server that rejects the login is not restarting, and older releases wait for nothing else.
func (l *life) unreachable(err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if code := codeOf(err); l.limit != nil && l.dismissed && code != "" && code != codeStarting && !isDismissal(code) {
		l.stopLimit()
		l.startLimit(time.Until(l.giveUpAt), err)
	}
}

func (l *life) close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.stopLimit()
	l.locked = false
	l.end(idem.ErrClosed)
}

// owner returns the name under which keys are claimed now.
func (l *life) owner() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return ownerName(l.identity, l.locked)
}

// contextOf returns what ends with the life of an owner.
func (l *life) contextOf(owner string) context.Context {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch owner {
	case ownerName(l.identity, true):
		return l.alive
	case ownerName(l.identity, false):
		return context.Background()
	}
	over, end := context.WithCancelCause(context.Background())
	end(errCutOff)
	return over
}

// startLimit ends the life after a while, unless stopLimit is called. As everything below it needs mu to be held.
func (l *life) startLimit(after time.Duration, cause error) {
	var limit *time.Timer
	limit = time.AfterFunc(after, func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		if l.limit == limit { // else it was stopped while this waited
			l.over(cause)
		}
	})
	l.limit = limit
}

func (l *life) stopLimit() {
	if l.limit != nil {
		l.limit.Stop()
		l.limit = nil
	}
}

// over ends the life, and with it its attempts, and begins the next.
func (l *life) over(cause error) {
	l.stopLimit()
	l.end(fmt.Errorf("%w: %w", errCutOff, cause))
	l.begin()
}
