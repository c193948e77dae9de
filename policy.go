package idem

import (
	"context"
	"fmt"
	"time"

	"github.com/idembolt/idem/internal/core/retry"
)

const (
	// MinLease is the shortest lease a policy may have. A shorter one would be
	// lost to an ordinary pause of the process.
	MinLease = time.Second
	// MinRetention is the shortest retention a policy may have. A shorter one is usually a number
	// without a unit, and would end before any retry arrives.
	MinRetention = 100 * time.Millisecond
	// MaxRetention is the longest retention a policy may have: five years. What
	// must be kept longer is business data, not a deduplication record.
	MaxRetention = 5 * 366 * 24 * time.Hour
)

// Policy says how one kind of operation is made idempotent. It is a value: copy
// a preset and change what differs. The zero value is not valid.
type Policy struct {
	// Retention is how long a finished record answers repeats, from the time it
	// finished. More than RetryWindow, from MinRetention to MaxRetention. Required.
	// An unresolved record stays for at least 90 days, whatever this says.
	//
	// The retention of a preset is a minimum: a call keeps a longer one that it would have without
	// the preset, such as the guard's, or the default of a tool, a batch or a webhook. Assigning
	// the preset's own value does not change that, so use WithRetention to get exactly that value.
	Retention time.Duration
	// Lease is how long a running attempt is trusted without a sign of life. It
	// is renewed at a third of its length while the function runs, so it need
	// not cover the whole run. At least MinLease. Required.
	//
	// On PostgreSQL or Redis, a guard extends the lease of a preset to twice the store's session
	// timeout, so that the work survives any outage that the session does. It uses a changed lease,
	// and that of a policy which was not copied from a preset, as it is.
	Lease time.Duration
	// RetryWindow is the longest time after which a client, a queue or a person
	// may still retry. 0 means that it is not known and is not checked.
	RetryWindow time.Duration
	// OnInterrupted decides what a call does that finds an interrupted attempt.
	// The zero value is FailClosed().
	OnInterrupted Recovery
	// Durability is what a call waits for before it returns the result of its
	// function. The zero value is Strict.
	Durability Durability

	presetRetention time.Duration // equals Retention as long as no caller has chosen one
	presetLease     time.Duration // likewise for Lease
}

// asPreset returns p with its retention and its lease marked as defaults.
func (p Policy) asPreset() Policy {
	p.presetRetention, p.presetLease = p.Retention, p.Lease
	return p
}

// choosesRetention reports whether the retention is another than that of p's preset, if it has one.
func (p Policy) choosesRetention() bool {
	return p.presetRetention == 0 || p.Retention != p.presetRetention
}

// ChooseRetention returns p with a retention that counts as chosen, even if it equals its preset's.
func (door) ChooseRetention(p Policy, retention time.Duration) Policy {
	p.Retention, p.presetRetention = retention, 0
	return p
}

// ChooseLease is ChooseRetention for the lease.
func (door) ChooseLease(p Policy, lease time.Duration) Policy {
	p.Lease, p.presetLease = lease, 0
	return p
}

// outlasting returns p with a lease that does not end before a session with the given timeout, unless the caller chose the lease.
func (p Policy) outlasting(sessionTimeout time.Duration) Policy {
	if p.Lease == p.presetLease {
		p.Lease = max(p.Lease, retry.Outlast(sessionTimeout))
		p.presetLease = p.Lease
	}
	return p
}

// Durability is what a call waits for when its function has returned. The claim
// is always durable before the function runs, so neither value lets work be done
// twice unnoticed.
type Durability int

const (
	// Strict: the result is durable before the call returns. A crash after that
	// loses nothing.
	Strict Durability = iota
	// Relaxed: the call returns while the result waits a few milliseconds for the
	// next sync, which it shares. That is about half the cost of a short function.
	// A crash in between shows as an interrupted attempt, never as one that has
	// not happened: OnInterrupted decides, although the caller has seen a result.
	// Until then repeats find the attempt in progress. Attempts that release the
	// key or end interrupted are recorded strictly.
	Relaxed
)

// Presets. They are values to copy, not to change. Their retentions are minimums: see
// Policy.Retention.
var (
	// Payments keeps records for 72 hours, so that a weekend passes before a
	// retry would charge again, and fails closed.
	Payments = Policy{Retention: 72 * time.Hour, Lease: time.Minute, RetryWindow: 48 * time.Hour}.asPreset()
	// Orders keeps records for 24 hours and fails closed.
	Orders = Policy{Retention: 24 * time.Hour, Lease: time.Minute, RetryWindow: 12 * time.Hour}.asPreset()
	// API keeps records for 24 hours and fails closed. It is the default.
	API = Policy{Retention: 24 * time.Hour, Lease: 30 * time.Second, RetryWindow: 12 * time.Hour}.asPreset()
)

// Validate returns a *PolicyError that names the field and the rule it breaks,
// or nil.
func (p Policy) Validate() error {
	broken := func(field, format string, args ...any) error {
		return &PolicyError{Field: field, Rule: fmt.Sprintf(format, args...)}
	}
	switch {
	case p.Retention <= 0:
		return broken("Retention", "must be positive, it is %s", p.Retention)
	case p.Retention < MinRetention:
		return broken("Retention", "must be at least %s, it is %s: check its unit", MinRetention, p.Retention)
	case p.Retention > MaxRetention:
		return broken("Retention", "must be at most %d days, it is %s: records are never kept indefinitely", MaxRetention/(24*time.Hour), p.Retention)
	case p.RetryWindow < 0:
		return broken("RetryWindow", "must not be negative, it is %s", p.RetryWindow)
	case p.Retention <= p.RetryWindow:
		return broken("Retention", "must be longer than RetryWindow (%s), it is %s: a late retry would run again", p.RetryWindow, p.Retention)
	case p.Lease < MinLease:
		return broken("Lease", "must be at least %s, it is %s", MinLease, p.Lease)
	case p.Durability != Strict && p.Durability != Relaxed:
		return broken("Durability", "must be Strict or Relaxed, it is %d", p.Durability)
	case p.Lease > MaxRetention:
		return broken("Lease", "must be at most %s, it is %s", MaxRetention, p.Lease)
	}
	return nil
}

// Recovery decides what happens to a key whose last attempt was interrupted.
// The zero value is FailClosed(). Make one with FailClosed, Rerun or Reconcile.
type Recovery struct {
	rerun     bool
	reconcile ReconcileFunc
}

// FailClosed makes calls return *InterruptedError until somebody settles the key. Its record stays
// for at least 90 days after the attempt, and after the last call that it blocked. It is right when
// running twice is worse than not running.
func FailClosed() Recovery { return Recovery{} }

// Rerun makes the next call run the function again, as a new attempt. It is
// right when the function is safe to repeat.
func Rerun() Recovery { return Recovery{rerun: true} }

// Reconcile makes the next call ask the outside world what became of the
// attempt, and go on by the verdict.
func Reconcile(ask ReconcileFunc) Recovery { return Recovery{reconcile: ask} }

// Kind returns the name of the recovery, which records keep.
func (r Recovery) Kind() RecoveryKind {
	switch {
	case r.rerun:
		return RecoveryRerun
	case r.reconcile != nil:
		return RecoveryReconcile
	}
	return RecoveryFailClosed
}

// FailsClosed reports whether calls refuse interrupted keys: true for the zero
// value and for FailClosed().
func (r Recovery) FailsClosed() bool { return r.Kind() == RecoveryFailClosed }

// RecoveryKind names a Recovery. The zero value means that it is not known.
type RecoveryKind uint8

const (
	// RecoveryFailClosed is the kind of FailClosed().
	RecoveryFailClosed RecoveryKind = iota + 1
	// RecoveryRerun is the kind of Rerun().
	RecoveryRerun
	// RecoveryReconcile is the kind of Reconcile(ask).
	RecoveryReconcile
)

// String returns "fail", "rerun" or "reconcile", as idemctl takes them, and "" for any other value.
func (k RecoveryKind) String() string {
	switch k {
	case RecoveryFailClosed:
		return "fail"
	case RecoveryRerun:
		return "rerun"
	case RecoveryReconcile:
		return "reconcile"
	}
	return ""
}

// ReconcileFunc finds out whether the interrupted attempt of the record did its
// work, for instance by looking the charge up at the provider. It may be called
// by several callers at once for one key; only one verdict is stored. An error
// counts as StillUnknown and is passed to the caller inside *InterruptedError.
type ReconcileFunc func(ctx context.Context, rec Record) (Verdict, error)
