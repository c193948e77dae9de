package lock

import (
	"context"
	"errors"
	"time"

	"github.com/idembolt/idem"
)

// DefaultTTL is the lease of a lock unless WithTTL changes it, or the store's session timeout extends it: see idem.Policy.Lease.
const DefaultTTL = 30 * time.Second

const (
	kind = "lock"
	// remembered is how long a record stays of a holder that went away: for
	// people who look for it. The next holder takes it over at any time.
	remembered = 24 * time.Hour
)

// preset has the lease DefaultTTL. It is a copy, which a program that modifies idem.API does not affect.
var preset = idem.API

// Locks are the locks of a scope. They are safe for concurrent use, also by
// several processes if the guard's store is.
type Locks struct {
	guard *idem.Guard
	scope string
	ttl   time.Duration
	fixed bool // WithTTL has chosen ttl, so the guard must not extend it
}

// Option configures Locks. The last one wins.
type Option func(*Locks)

// WithTTL sets the lease: how long a lock stays with a holder that gives no sign
// of life, where the store does not know that it is gone. It is renewed at a third
// of its length, so it need not cover the work. At least idem.MinLease. The
// default is DefaultTTL.
func WithTTL(d time.Duration) Option { return func(l *Locks) { l.ttl, l.fixed = d, true } }

// New returns the locks of a scope, which names what they protect and, where there
// are tenants, the tenant. It must not be a scope that anything else on the
// guard's store uses. Of the guard's options those about policy, kind, waiting and
// classification do not matter to locks.
//
// Errors: *idem.KeyError for a scope that breaks a rule of idem.Key,
// *idem.PolicyError for a lease that a policy could not have.
func New(guard *idem.Guard, scope string, opts ...Option) (*Locks, error) {
	if guard == nil {
		return nil, errors.New("lock: New needs a guard")
	}
	l := &Locks{guard: guard, scope: scope, ttl: DefaultTTL}
	for _, o := range opts {
		o(l)
	}
	if err := (idem.Key{Scope: scope, ID: "any"}).Validate(); err != nil {
		return nil, err
	}
	if err := l.policy().Validate(); err != nil {
		return nil, err
	}
	return l, nil
}

func (l *Locks) policy() idem.Policy {
	p := preset
	if l.fixed {
		p = idem.Policy{Lease: l.ttl}
	}
	p.Retention, p.RetryWindow, p.OnInterrupted = remembered, 0, idem.Reconcile(takeOver)
	return p
}

// takeOver lets the next holder have the lock of one that has gone. A record of something
// else is left alone.
func takeOver(_ context.Context, rec idem.Record) (idem.Verdict, error) {
	if rec.BuiltinKind() != kind {
		return idem.StillUnknown(), nil
	}
	return idem.NotDone(), nil
}

// TryLock takes the lock if it is free, and does not wait. Otherwise the error is
// a *HeldError. Other errors are those of Lock.
func (l *Locks) TryLock(ctx context.Context, name string) (*Held, error) {
	return l.lock(ctx, name, 0)
}

// Lock takes the lock, and waits for it until ctx ends. What ctx does after that
// is nothing to the lock. If ctx ends first the lock is not taken, and the error
// matches ctx.Err(); if somebody was seen to hold it, it is a *HeldError. Who asks for a
// lock with a context that Held.Context has made of the same one gets
// idem.ErrHeldByCaller at once; with another context it waits for itself.
//
// The name follows the rules of an idem.Key's ID; for one that breaks them the
// error is a *idem.KeyError, and if the key holds a record of something else it matches
// ErrForeign. Other errors are the store's, with which the lock is
// not taken, or not for longer than the lease.
func (l *Locks) Lock(ctx context.Context, name string) (*Held, error) {
	return l.lock(ctx, name, idem.UntilDeadline)
}

// lock starts a goroutine that holds the lock as an attempt whose function lasts
// until Unlock. The guard does the rest: leases, waiting, taking over.
func (l *Locks) lock(ctx context.Context, name string, wait time.Duration) (*Held, error) {
	key := idem.Key{Scope: l.scope, ID: name}
	if err := key.Validate(); err != nil {
		return nil, err
	}
	// Only the waiting ends with ctx, so the attempt gets a context that is
	// detached as soon as it has the lock.
	waiting, cancel := context.WithCancel(context.WithoutCancel(ctx))
	detach := context.AfterFunc(ctx, cancel)
	defer detach()

	h := newHeld(name)
	taken := make(chan struct{})
	go func() {
		defer cancel()
		res, err := idem.Do(waiting, l.guard, key, nil, func(ctx context.Context, a *idem.Attempt) (struct{}, error) {
			if detach() {
				h.fence, h.attempt = a.Version(), a
				close(taken)
				h.hold(ctx, l.guard.Store(), key)
			}
			return struct{}{}, ErrReleased
		}, l.options(wait)...)
		h.end(res.Record, err)
	}()
	select {
	case <-taken:
		return h, nil
	case <-h.ended:
		return nil, h.refusal(ctx)
	}
}

func (l *Locks) options(wait time.Duration) []idem.CallOption {
	nothing := func(error) idem.Outcome { return idem.OutcomeNothing }
	return []idem.CallOption{
		idem.WithKind(kind), idem.WithPolicy(l.policy()), idem.WithWait(wait), idem.WithClassifier(nothing),
		idem.WithRetention(remembered), // equal to the preset's, which would yield to the guard's
	}
}
