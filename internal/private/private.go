// Package private makes the call option that carries the rules which only this module may set.
package private

import (
	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/core/rules"
)

// Rules are the private rules of one call.
type Rules = rules.Call[idem.Parts, idem.Record]

// With returns an option for idem.Do or idem.DoTx, and for nothing else. A later one replaces all rules of an earlier one.
func With(r Rules) idem.CallOption { return &option{rules: r} }

type option struct {
	idem.CallOption // nil: it only supplies the unexported methods, and the guard calls PrivateRules instead
	rules           Rules
}

var _ rules.Carrier[idem.Parts, idem.Record] = (*option)(nil)

// PrivateRules implements rules.Carrier.
func (o *option) PrivateRules() Rules { return o.rules }

// These are the types of a batch's steps: see idem.Internal.Advance.
type (
	// Prepared is the call of one item.
	Prepared = rules.Prepared[idem.Fingerprint, idem.Action, idem.Record]
	// Terms are the resolved options of a batch.
	Terms = rules.Terms[Prepared]
	// Next is a call to begin.
	Next = rules.Next[Prepared]
	// Answer is the result of a step.
	Answer = rules.Answer[*idem.Attempt, *idem.Record]
)
