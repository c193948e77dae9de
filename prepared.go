package idem

import (
	"cmp"
	"context"
	"time"

	"github.com/idembolt/idem/internal/core/rules"
)

// This file lets a batch take the steps of Do itself. It resolves its options once with Terms,
// prepares a call for each item, and then alternates between Advance and Run.

type prepared = rules.Prepared[Fingerprint, Action, Record]

// Terms resolves the options of a batch in the given scope, whose results have type R. Its calls
// keep their failures, wait for nothing, count no replay of a result, and have the default
// retention of a tool.
func (door) Terms[R any](ctx context.Context, g *Guard, scope string, opts []CallOption) (rules.Terms[prepared], error) {
	c := call{callSettings: &g.settings.call, key: Key{Scope: scope, ID: "id"}, listsItems: true}
	if err := g.resolve(ctx, &c, append([]CallOption{WithKeepFailure()}, opts...)); err != nil {
		return rules.Terms[prepared]{}, err
	}
	terms := rules.Terms[prepared]{
		Kind: c.kind, Retention: c.policy.Retention, Wait: c.wait, Backoff: c.backoff,
		Sliding: c.sliding, Force: c.force, RerunOnChange: c.rerunOnChange, Turn: c.rules.Turn,
		RerunsInterrupted: c.policy.OnInterrupted.Kind() == RecoveryRerun,
		NeedsOperator:     c.policy.OnInterrupted.Kind() == RecoveryFailClosed,
		Forgotten:         g.forgotten.Load,
	}
	c.wait = 0
	c.rules = rules.Call[Parts, Record]{SilentReplay: true, KeepPrevious: true} // without Turn: the period is in the scope
	badResult := cmp.Or(checkFunction[R](g, false), checkResult[R](c.lossy))
	terms.Prepare = func(scope, id string, input any) (prepared, error) {
		p := &preparedCall{guard: g, call: c, unstorable: badResult}
		p.key = Key{Scope: scope, ID: id}
		if err := p.setInput(g.secret, input); err != nil {
			return nil, err
		}
		return p, nil
	}
	return terms, nil
}

// preparedCall is a call with its fingerprint. It never changes, because each use works on a copy.
type preparedCall struct {
	call
	guard      *Guard
	unstorable error // the call's badResult, which a prediction ignores
}

// Fingerprint implements rules.Prepared.
func (p *preparedCall) Fingerprint() Fingerprint { return p.fp }

// Predict implements rules.Prepared.
func (p *preparedCall) Predict(ctx context.Context, read *Record) (Action, Record, error) {
	c := p.call
	return p.guard.predictCall(ctx, &c, read)
}

// nextCall returns the call with which an attempt at a prepared one begins now.
func (g *Guard) nextCall(ctx context.Context, next rules.Next[prepared]) call {
	p := next.Call.(*preparedCall)
	c := p.call
	c.badResult, c.rules.Retry, c.rules.Admit = p.unstorable, next.Retry, next.Admit
	if next.Label != nil {
		c.ownLabel = new(cutText(next.Label(), MaxLabelBytes))
	}
	g.arrive(ctx, &c)
	return c
}

// Run calls the function of an attempt that Advance has begun, and reports whether it has
// succeeded. The outcome is left for Advance to store, except that a panic is recorded as in Do.
func (door) Run[R any](a *Attempt, fn func(context.Context, *Attempt) (R, error)) (value R, succeeded bool) {
	defer func() {
		if a.end == nil {
			a.close()
		}
	}()
	value, end := run(a, fn)
	a.end = &end
	return value, !a.hasFailed()
}

// hasFailed reports whether the outcome that Run has left is anything but a plain success.
func (a *Attempt) hasFailed() bool { return a.end.kind != EventExecuted || a.call.commit != nil }

// lastWrite returns what putAll needs to store that outcome.
func (a *Attempt) lastWrite() Record {
	if !a.end.releases() {
		return a.end.rec
	}
	rec := *cmp.Or(a.restored(), &Record{Key: a.rec.Key})
	rec.Version = a.end.rec.Version
	return rec
}

// HasSteps reports whether an attempt has finished steps, of its own or of an earlier one. Its
// function must have returned.
func (door) HasSteps(a *Attempt) bool { return len(a.rec.Steps) > 0 }

// Previous returns the record that an attempt has replaced, or nil for a new key. It requires
// rules.Call.KeepPrevious. The caller must not change the record.
func (door) Previous(a *Attempt) *Record { return a.previous }

// Lifetime returns how long the record of an attempt will be kept after it ends.
func (door) Lifetime(a *Attempt) time.Duration { return a.call.lifetime() }
