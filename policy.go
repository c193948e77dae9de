package idem

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/idembolt/idem/internal/convention/expiry"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/convention/period"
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

	presetLease time.Duration // equals Lease as long as no caller has chosen one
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

// Presets. They are values to copy, not to change.
var (
	// Payments keeps records for 72 hours, so that a weekend passes before a
	// retry would charge again, and fails closed.
	Payments = Policy{Retention: 72 * time.Hour, Lease: time.Minute, RetryWindow: 48 * time.Hour, presetLease: time.Minute}
	// Orders keeps records for 24 hours and fails closed.
	Orders = Policy{Retention: 24 * time.Hour, Lease: time.Minute, RetryWindow: 12 * time.Hour, presetLease: time.Minute}
	// API keeps records for 24 hours and fails closed. It is the default.
	API = Policy{Retention: 24 * time.Hour, Lease: 30 * time.Second, RetryWindow: 12 * time.Hour, presetLease: 30 * time.Second}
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

// WithSlidingRetention makes a call that finds a completed, failed or interrupted record keep it for at least the retention
// from now, even if the call's input is a mismatch. A key is then remembered for as long as calls keep naming it, provided
// that the retention exceeds the longest gap between two of them.
//
// A new or renewed record, with the chunks of a large result, is kept for the retention plus a quarter. A call renews it when
// less than the retention plus a sixteenth remains, so most replays write nothing. A renewal never shortens a record and does
// not change its UpdatedAt. If it fails, the call is still answered and the guard emits an EventStoreError: see WithLogger.
//
// As a guard's default, the option applies to every call, including adapters such as idemhttp and calls with their own
// WithPolicy or WithRetention. No call can opt out, so prefer passing it to Do. idemsql.DoTx rejects it, because its marker
// would expire first.
func WithSlidingRetention() CallOption {
	return callOption(func(c *callSettings) { c.sliding = true })
}

// refresh renews the record that a call has found, and stores the call's input in an imported record that needs one. It
// returns the record to judge. The answer does not depend on the write.
func (g *Guard) refresh(ctx context.Context, c *call, rec Record) Record {
	if !c.renews(&rec, g.now()) && !c.adopts(&rec) {
		return rec
	}
	current, err := amend(ctx, g.store, rec, c.rules.RecordOnly, func(next *Record) bool {
		if action, mismatch := g.verdictOn(ctx, c, next); action.Retries() && mismatch == nil {
			return false // the claim replaces it
		}
		now := g.now()
		renews, adopts := c.renews(next, now), c.adopts(next)
		if renews {
			until, _ := expiry.Renewal(next.expiry().Ordinary, now, c.policy.Retention)
			next.retain(until)
		}
		if adopts {
			next.Fingerprint = c.fp
		}
		return renews || adopts
	})
	if err != nil {
		_ = g.storeError(ctx, c, "update", fmt.Errorf("renew the record: %w", err))
	}
	if current.Version == 0 { // it was live when the call read it
		return rec
	}
	return current
}

// renews reports whether a sliding retention requires a write to rec.
func (c *call) renews(rec *Record, now time.Time) bool {
	if !c.sliding {
		return false
	}
	_, due := expiry.Renewal(rec.expiry().Ordinary, now, c.policy.Retention)
	return due && kind.StandsForWork(rec.BuiltinKind())
}

// adopts reports whether the call's input becomes that of an imported record, so that later changes can be noticed.
func (c *call) adopts(rec *Record) bool {
	return c.rerunOnChange && rec.Imported() && rec.Fingerprint.IsZero() && !c.fp.IsZero()
}

// lifetime is how long the call's outcome is kept. An unresolved record may stay for longer, see
// applyFloor. An inherited lifetime gets no slack, or every retry would compound it.
func (c *call) lifetime() time.Duration { return max(c.inherited, c.retention()) }

// retention is the lifetime that the call asks for. A lock gets no slack, because no call renews it.
func (c *call) retention() time.Duration {
	return expiry.Lifetime(c.policy.Retention, c.sliding && !c.isLock())
}

// inherit lengthens the call's lifetime if the record that it replaces was kept for longer, as by idemctl extend.
// The floor of an unresolved record does not count. Only WithForce starts afresh.
func (c *call) inherit(prev *Record, now time.Time) {
	from, until := now, prev.expiry().Ordinary
	if prev.LeaseUntil.After(now) { // a claim's expiry counts from the end of its lease
		from = prev.LeaseUntil
	}
	if due := prev.Failures.retryAt(); due.After(now) { // and that of a waiting key from the end of its wait
		from = due
	}
	if c.force || until.Sub(from) <= c.lifetime() {
		return
	}
	c.inherited = min(until.Sub(now), MaxRetention)
}

// keepParts extends the chunks that the attempt's function has written for a shorter time than its record is kept.
func (a *Attempt) keepParts(end *Record) {
	ctx, cancel := a.guard.recording()
	defer cancel()
	if err := extendParts(ctx, a.guard.store, end); err != nil {
		a.guard.emit(a.call.event(EventStoreError, end, err))
	}
}

// Amend edits a stored record, which must have been read with its value. It is for tools that
// maintain a store. It calls change with a copy, and stores that if change returns true. After a
// conflict it repeats this with the current record. It leaves a running attempt alone, never
// shortens a record or its grace period, and extends the chunks of a large value first, so that no
// record outlives its result.
//
// Amend returns the record as it is now, with version 0 if it has expired or was removed.
func Amend(ctx context.Context, s Store, rec Record, change func(*Record) bool) (Record, error) {
	return amend(ctx, s, rec, false, change)
}

// AmendRecordOnly is Amend, except that the chunks of a large value keep their expiry. Whoever
// replays the record must be able to do without them.
func AmendRecordOnly(ctx context.Context, s Store, rec Record, change func(*Record) bool) (Record, error) {
	return amend(ctx, s, rec, true, change)
}

func amend(ctx context.Context, s Store, rec Record, recordOnly bool, change func(*Record) bool) (Record, error) {
	for rec.Version != 0 && !Running(s, rec) {
		next := rec.Carried() // a write changes the version and ends a grace period
		next.GraceUntil = time.Time{}
		least := next.ExpiresAt
		if !change(&next) {
			break
		}
		if next.ExpiresAt.Before(least) {
			next.ExpiresAt = least
		}
		if next.ExpiresAt.After(rec.ExpiresAt) && !recordOnly {
			if err := extendParts(ctx, s, &next); err != nil {
				return rec, err
			}
		}
		stored, err := s.Swap(ctx, rec.Version, next)
		if err == nil {
			next.Version = stored.Version // unlike stored, next still has the counts
			return next, nil
		}
		if !errors.Is(err, ErrConflict) {
			return rec, err
		}
		rec = stored
	}
	return rec, nil
}

// partMargin is how long chunks outlive their record, so that a replay that has begun can finish.
const partMargin = 10 * time.Minute

// extendParts keeps the chunks of a record's value beyond its ExpiresAt. It skips corrupt ones, which a replay reports. If it
// continues an earlier call, it gives the record that call's ExpiresAt, which the first chunks were extended for.
func extendParts(ctx context.Context, s Store, rec *Record) error {
	scope, ok := kind.PartsOf(rec.Kind, rec.Value)
	if !ok {
		return nil
	}
	progress := chunkProgress(ctx, s, rec)
	rec.ExpiresAt = progress.ExpiresAt
	until := rec.ExpiresAt.Add(partMargin)
	prefix := Key{Scope: scope, ID: kind.PartTag(rec.Key.String())}.String()
	for part, err := range s.Scan(ctx, Query{Prefix: prefix, After: progress.After}) {
		if err != nil && part.Key != (Key{}) {
			continue
		}
		key := part.Key.String()
		if err == nil {
			part, err = Amend(ctx, s, part, func(next *Record) bool {
				short := next.ExpiresAt.Before(until)
				next.ExpiresAt = until
				return short
			})
		}
		if err != nil {
			return fmt.Errorf("extend the chunks of the result: %w", err)
		}
		progress.After, progress.Until = key, part.ExpiresAt
	}
	return nil
}

// expiry returns how long the record is kept, with and without the floor for unresolved records.
func (r *Record) expiry() expiry.Term {
	if !r.unfinished() {
		return expiry.Plain(r.ExpiresAt)
	}
	return expiry.Read(r.ErrorNames, r.UpdatedAt, r.ExpiresAt)
}

// setExpiry is the inverse of expiry. It must follow any change of UpdatedAt or State.
func (r *Record) setExpiry(e expiry.Term) {
	r.ExpiresAt = e.At
	if r.unfinished() {
		r.ErrorNames = e.Names(r.UpdatedAt)
	}
}

// retain keeps the record, and the outcome that may end it, at least until the given time.
func (r *Record) retain(until time.Time) {
	if e := r.expiry(); e.Retain(until) {
		r.setExpiry(e)
	}
}

// awaitsOutcome reports whether a call after the record's expiry could repeat work that was done.
func (r *Record) awaitsOutcome() bool {
	return r.Unresolved() || r.unfinished() && len(r.Steps) > 0
}

// applyFloor raises the expiry of a record that awaits its outcome, counting from the given time.
func (r *Record) applyFloor(from time.Time, retention time.Duration) {
	if r.awaitsOutcome() {
		r.raise(from, retention)
	}
}

// raise reports whether it had to move the record's expiry up to the floor.
func (r *Record) raise(from time.Time, retention time.Duration) bool {
	e := r.expiry()
	if !e.Raise(from, retention) || r.inCalendarPeriod() {
		return false
	}
	r.setExpiry(e)
	return true
}

// inCalendarPeriod reports whether idemctl has added an hour, a day, a week or a month to the key.
// Its retention covers that period, and no call uses the key afterwards.
func (r *Record) inCalendarPeriod() bool {
	if r.BuiltinKind() != kind.Run || !strings.Contains(r.Key.String(), "@") {
		return false
	}
	name, end := period.OfKey(r.Key.Scope, r.Key.ID)
	return !end.IsZero() || strings.Contains(name, "@+") || strings.Contains(name, "@-") // a zone without a name
}

// outlastCall renews the floor of an unfinished record that has blocked a call, and updates rec.
// The answer does not depend on the write.
func (g *Guard) outlastCall(ctx context.Context, c *call, rec *Record) {
	now := g.now()
	raise := func(next *Record) bool {
		return next.Owner == rec.Owner && next.unfinished() && !next.released() && next.raise(now, c.retention())
	}
	if probe := *rec; c.isLock() || !kind.IsKey(rec.BuiltinKind()) || !raise(&probe) {
		return
	}
	current, err := amend(ctx, g.store, *rec, c.rules.RecordOnly, raise)
	if err != nil {
		_ = g.storeError(ctx, c, "update", fmt.Errorf("keep the unresolved record: %w", err))
	}
	if current.Owner == rec.Owner && current.State == rec.State && current.Resume == rec.Resume {
		*rec = current
	}
}
