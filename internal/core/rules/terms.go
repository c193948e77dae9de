package rules

import (
	"context"
	"time"
)

// This file defines what passes between the guard and a batch, which takes the steps of a call
// itself. Package private names these types with those of package idem.

// Terms are what a guard's defaults and a list of options make of the calls of a batch.
type Terms[Prepared any] struct {
	Kind                          string
	Retention, Wait, Backoff      time.Duration
	Sliding, Force, RerunOnChange bool
	// RerunsInterrupted and NeedsOperator say what follows an unknown outcome. Under idem.Reconcile,
	// neither is set.
	RerunsInterrupted, NeedsOperator bool
	// Forgotten returns how many keys the guard has forgotten so far.
	Forgotten func() uint64
	// Turn has the period of idem.WithOncePer, and is nil without that.
	Turn *Turn
	// Prepare fingerprints the input of a valid key.
	Prepare func(scope, id string, input any) (Prepared, error)
}

// Prepared is a call that can be predicted and begun any number of times.
type Prepared[Fingerprint, Action, Record any] interface {
	// Fingerprint returns what the call's claim stores for its input.
	Fingerprint() Fingerprint
	// Predict is idem.Guard.Predict if read is nil, and otherwise idem.Internal.Predict.
	Predict(ctx context.Context, read *Record) (Action, Record, error)
}

// Next is a call for idem.Internal.Advance to begin.
type Next[Prepared any] struct {
	Call Prepared
	// Label, unless nil, returns the text for idem.WithLabel.
	Label func() string
	// New means that the caller has found no record, so the claim need not look again. It loses to
	// any record that has been stored since.
	New bool
	// Retry and Admit are those of Call.
	Retry bool
	Admit func(context.Context) error
}

// Answer is the result of one step: an attempt that has begun, or else the record and the error
// that idem.Do would return.
type Answer[Attempt, Record any] struct {
	Attempt Attempt
	Record  Record
	Err     error
}
