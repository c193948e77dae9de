package rules

import (
	"context"
	"errors"
	"time"
)

// This file defines what this module's adapters can ask of a guarded call beyond the public options. Package private
// turns it into an option.

// Call holds the private rules of one call. Every field is optional. The type parameters are always idem.Parts and
// idem.Record, which this package cannot import.
type Call[Parts, Record any] struct {
	Comparison[Parts, Record]
	Retention Retention

	// Admit is called before the claim is written and again after it, so that of two calls that look for each
	// other's claim at least one finds it. An error withdraws the claim and ends the call. It counts as a failure of the
	// store, unless it is a *Refusal or reports another attempt.
	Admit func(context.Context) error
	// Turn is that of a call in a calendar period.
	Turn *Turn
	// Began is when a call began, on this process's clock, if that was before idem.Do. It orders
	// the calls that wait under idem.WithRerunOnChange.
	Began time.Time
	// Retry means that the call repeats an attempt which has just failed, as part of the same
	// request. It ignores the wait of idem.WithBackoff, and its failure is not counted again.
	Retry bool
	// SilentReplay means that a completed record answers the call without an event, so that no replay is counted.
	SilentReplay bool

	// Note is stored in the attempt's record.
	Note string
	// KeepPrevious keeps the record that the claim replaces for idem.Internal.Previous.
	KeepPrevious bool
	// KeepUnknown stores the value that the function returns alongside an error whose outcome is unknown.
	KeepUnknown bool
	// Losing is called when the attempt loses its lease or its session, with the earliest time at which another attempt can
	// start, which may have passed. It must not block. If it is called more than once, the earliest time counts.
	Losing func(takeover time.Time)
}

// Comparison changes how the input of a call is compared with a record.
type Comparison[Parts, Record any] struct {
	// Matches reports whether the input matches a record although their fingerprints differ. It passes other forms of the
	// input to same, such as the form under the rules that wrote rec; nil or an invalid form stands for the input itself. A
	// mismatch names the parts in which the last form differs. Every claim stores the input itself, including a takeover.
	Matches func(rec Record, same func(form Parts) bool) bool
	// Uncompared reports whether a part of any form may differ from that of a record of the call's kind, or be missing on either side.
	Uncompared func(rec Record, part string) bool
	// Supersedes reports whether the call treats a record of its kind, or an imported one, as idem.WithForce does;
	// changed is true if the fingerprints differ. It may be called more than once.
	Supersedes func(rec Record, changed bool) bool
}

// Retention changes how long the record of a call is kept.
type Retention struct {
	// Default replaces the retention of a preset, unless the guard or the call has chosen one.
	Default time.Duration
	// RecordOnly means that the call renews a record as idem.Internal.AmendRecordOnly does.
	RecordOnly bool
}

// ErrRerouted is matched by an error that releases a key because the work continues at another key or URL. The history does not count it.
var ErrRerouted = errors.New("the request is rerouted")

// ErrUnlocked ends the attempt that holds a lock. It is no failure, so the history does not count it.
var ErrUnlocked = errors.New("lock was released")

// Refusal is an error of Admit that has nothing to do with the store. The guard returns it without an event.
type Refusal struct{ Err error }

func (r *Refusal) Error() string { return r.Err.Error() }

// Unwrap returns the reason.
func (r *Refusal) Unwrap() error { return r.Err }

// Stranded is the error of a call whose function did not run, and whose claim could not be withdrawn.
type Stranded struct {
	Cause error // why the function did not run
	Undo  error // of the store
}

func (s *Stranded) Error() string {
	return s.Cause.Error() + ": nothing was run, but the claim could not be withdrawn, so resolve the key if it becomes interrupted: " + s.Undo.Error()
}

// Unwrap returns only the cause. The store's error could promise that nothing was written.
func (s *Stranded) Unwrap() error { return s.Cause }

// Mark is an error that idem.Permanent, idem.Unknown or idem.Retryable returned.
type Mark interface {
	error
	MarksOutcome()
}

// Carrier is a call option that holds private rules.
type Carrier[Parts, Record any] interface {
	PrivateRules() Call[Parts, Record]
}
