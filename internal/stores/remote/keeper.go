package remote

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/core/retry"
)

// This file decides, for stores on a server, whether the owner of an attempt is alive.
//
// A process confirms its session ten times per session timeout. It ends the session, and with it its attempts, when seven tenths of the
// timeout have passed since it sent the last confirmation that succeeded. The server keeps the session for the full timeout from
// when that confirmation arrived, so the holder gives up first whatever the round trip. The state of a connection proves nothing.

const (
	// DefaultSessionTimeout is the session timeout of a store that configures none.
	DefaultSessionTimeout = 10 * time.Second
	// MinSessionTimeout is the shortest one. Below it an ordinary pause would look like death.
	MinSessionTimeout = time.Second

	// These are between two tries.
	firstPause   = 10 * time.Millisecond
	longestPause = time.Second
)

// ErrSessionExpired is returned by a SessionLink whose server no longer has the session.
var ErrSessionExpired = errors.New("the session has expired on the server")

var errSilent = errors.New("the server has not answered in time")

// cutOffError is why a process ends a session that the server still keeps.
type cutOffError struct {
	error
	takeover time.Time
}

func (e *cutOffError) Unwrap() error { return e.error }

// Takeover reports to a guard the earliest time at which others can consider the owner dead.
func (e *cutOffError) Takeover() time.Time { return e.takeover }

// cutOff returns the cause that ends a session whose last successful confirmation was sent at the given time.
func (k *Keeper) cutOff(sent time.Time, err error) error {
	cause := fmt.Errorf("%w: %w", k.config.CutOff, err)
	if errors.Is(err, ErrSessionExpired) {
		return cause
	}
	return &cutOffError{cause, sent.Add(k.config.Timeout)}
}

// SessionLink is how a Keeper reaches the server. Its methods are never called concurrently.
type SessionLink interface {
	// Begin has the server keep a new session for the timeout, and returns when the request was sent. It may be repeated, and
	// limits its own duration.
	Begin(ctx context.Context, owner string) (sent time.Time, err error)
	// Confirm is Begin for a session that has begun. It returns ErrSessionExpired rather than revive one.
	Confirm(ctx context.Context, owner string) (sent time.Time, err error)
	// Idle is called after each success, with the time at which the session ends unless it is confirmed again. It returns
	// when ctx ends, or earlier if its connection breaks.
	Idle(ctx context.Context, until time.Time)
}

// KeeperConfig configures a Keeper. All fields are required.
type KeeperConfig struct {
	Link    SessionLink
	Prefix  string // of owner names; a random ID, a colon and the timeout follow
	Timeout time.Duration
	CutOff  error       // wrapped by the cause of a session that ends for lack of confirmation
	Ended   func(error) // is called with that cause
}

// Keeper maintains the sessions of one process, one after another. A session that has ended never resumes: the process continues
// under a new owner name, so an owner that was found dead stays dead.
type Keeper struct {
	config  KeeperConfig
	current atomic.Pointer[session]
}

type session struct {
	owner string
	alive context.Context
	end   context.CancelCauseFunc

	// These are zero until it has begun. Only Begin and Run use them.
	sent, until time.Time
	overdue     *time.Timer // ends it even if the SessionLink ignores its deadline
}

// NewKeeper returns a keeper that has no session yet: the context of its owner has ended.
func NewKeeper(c KeeperConfig) *Keeper {
	k := &Keeper{config: c}
	none := k.newSession()
	none.end(c.CutOff)
	k.current.Store(none)
	return k
}

func (k *Keeper) newSession() *session {
	id := make([]byte, 16)
	rand.Read(id) // never fails: crypto/rand aborts the process instead
	s := &session{owner: fmt.Sprintf("%s%x:%s", k.config.Prefix, id, k.config.Timeout)}
	s.alive, s.end = context.WithCancelCause(context.Background())
	return s
}

// SessionTimeoutOf returns the session timeout in an owner's name, and false if the name has none.
func SessionTimeoutOf(owner string) (time.Duration, bool) {
	parts := strings.SplitN(owner, ":", 3)
	timeout, err := time.ParseDuration(parts[len(parts)-1])
	return timeout, len(parts) == 3 && err == nil
}

// Current returns the owner name of the latest session, and a context that ends with that session.
func (k *Keeper) Current() (owner string, alive context.Context) {
	s := k.current.Load()
	return s.owner, s.alive
}

// Context returns a context that ends before others can consider the owner dead.
func (k *Keeper) Context(owner string) context.Context {
	if s := k.current.Load(); s.owner == owner {
		return s.alive
	}
	over, end := context.WithCancelCause(context.Background())
	end(k.config.CutOff)
	return over
}

// Begin tries once to begin a session. It may be called before Run, for a caller that wants to wait for the first one.
func (k *Keeper) Begin(ctx context.Context) error { return k.begin(ctx, k.newSession()) }

func (k *Keeper) begin(ctx context.Context, s *session) error {
	sent, err := k.config.Link.Begin(ctx, s.owner)
	if err != nil {
		return err
	}
	k.confirmed(s, sent)
	k.current.Store(s)
	return nil
}

func (k *Keeper) confirmed(s *session, sent time.Time) {
	if s.overdue != nil {
		s.overdue.Stop()
	}
	s.sent, s.until = sent, sent.Add(k.config.Timeout/10*7)
	s.overdue = time.AfterFunc(time.Until(s.until), func() { s.end(k.cutOff(sent, errSilent)) })
}

// Run confirms the session, and replaces it when it has ended. When ctx ends, Run ends the session with idem.ErrClosed and returns.
func (k *Keeper) Run(ctx context.Context) {
	for ctx.Err() == nil {
		if s := k.current.Load(); s.overdue != nil {
			k.keep(ctx, s)
		}
		next := k.newSession()
		for pause := firstPause; ctx.Err() == nil && k.begin(ctx, next) != nil; pause = min(2*pause, longestPause) {
			retry.Sleep(ctx, pause)
		}
	}
	s := k.current.Load()
	s.end(idem.ErrClosed)
	if s.overdue != nil {
		s.overdue.Stop()
	}
}

// keep returns when the session or ctx has ended.
func (k *Keeper) keep(ctx context.Context, s *session) {
	for ctx.Err() == nil && s.alive.Err() == nil {
		idle, cancel := context.WithDeadline(ctx, s.sent.Add(k.config.Timeout/10))
		k.config.Link.Idle(idle, s.until)
		retry.Sleep(idle, firstPause) // a connection that breaks immediately must not cause a busy loop
		cancel()
		if err := k.confirm(ctx, s); err != nil && ctx.Err() == nil {
			s.end(k.cutOff(s.sent, err))
		}
	}
	if ctx.Err() == nil {
		s.overdue.Stop()
		k.config.Ended(context.Cause(s.alive))
	}
}

// confirm tries until the session is confirmed or it is too late. The first try gets half of the remaining time, which leaves the
// other half for a new connection if the old one is half open.
func (k *Keeper) confirm(ctx context.Context, s *session) error {
	var err error
	deadline := s.until.Add(-time.Until(s.until) / 2)
	for pause := firstPause; ctx.Err() == nil && time.Until(s.until) > 0; pause = min(2*pause, k.config.Timeout/20, longestPause) {
		try, cancel := context.WithDeadline(ctx, deadline)
		var sent time.Time
		sent, err = k.config.Link.Confirm(try, s.owner)
		cancel()
		if err == nil {
			k.confirmed(s, sent)
		}
		if err == nil || errors.Is(err, ErrSessionExpired) {
			return err
		}
		deadline = s.until
		retry.Sleep(ctx, min(pause, time.Until(s.until)))
	}
	return cmp.Or(err, errSilent)
}
