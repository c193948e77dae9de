package idem

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/idembolt/idem/internal/core/rules"
)

// markedCall is a call whose outcome a marker in the application's database decides. The guard's record only caches it.
type markedCall struct {
	secret []byte
	input  call // the input, fingerprinted with secret
}

// DoMarked is Do for work that commits with a marker. The decider takes over between the claim and
// the end of the attempt.
func (door) DoMarked[T any](ctx context.Context, g *Guard, key Key, input any, decider rules.Decider[Record],
	fn func(context.Context, *Attempt) (T, error), opts ...CallOption,
) (Result[T], error) {
	if err := checkFunction[T](g, fn == nil); err != nil {
		return Result[T]{}, err
	}
	relaxed := callOption(func(c *callSettings) { c.policy.Durability = Relaxed })
	c, err := g.newCall(ctx, databaseTx, key, input, append(slices.Clip(opts), relaxed))
	if err != nil {
		return Result[T]{}, err
	}
	c.marked, c.badResult = true, checkResult[T](c.lossy)
	if c.sliding {
		return Result[T]{}, fmt.Errorf("%w: WithSlidingRetention cannot renew the marker in the database: use a guard and a call without it", ErrInvalidInput)
	}
	// Every host must derive the same secret. It is part of the marker's stored format, so it is
	// derived before adoptFormerKey can change the key.
	m := &markedCall{[]byte("idem marker\x00" + c.key.String()), call{callSettings: c.callSettings, key: c.key}}
	if err := m.input.setInput(m.secret, input); err != nil {
		return Result[T]{}, err
	}
	var rec Record
	a, err := g.begin(ctx, &c, &rec)
	if a == nil {
		return answer[T](ctx, g, &c, rec, err)
	}
	defer a.close()
	return runMarked(&c, a, m, decider, fn)
}

// portable returns a finished record in the form that a marker holds.
func (m *markedCall) portable(rec Record) Record {
	rec.Key, rec.Fingerprint, rec.Version = m.input.key, m.input.fp, 0 // see adoptFormerKey for why the key may differ
	rec.Failures, rec.Label = nil, ""                                  // no erasure reaches a marker
	return rec
}

// compare returns an error if the marker was written for another input.
func (m *markedCall) compare(marker *Record) *MismatchError {
	if fp := m.input.fingerprintFor(m.secret, marker); !fp.Equal(marker.Fingerprint) {
		return &MismatchError{Record: *marker, Parts: marker.Fingerprint.Diff(fp)}
	}
	return nil
}

// runMarked is run and finish for a markedCall.
func runMarked[T any](c *call, a *Attempt, m *markedCall, decider rules.Decider[Record],
	fn func(context.Context, *Attempt) (T, error),
) (res Result[T], err error) {
	returned := false
	defer func() {
		if !returned {
			_, _ = a.fail(errors.New("the function did not return"), OutcomeNothing) // the caller sees the panic
		}
	}()
	var end attemptEnd
	var mismatch *MismatchError
	outcome := OutcomeNothing // the outcome of an error from Decide
	pending := a.endOf(&a.rec, nil, nil, 0).rec
	pending.ValueOmitted = 1
	rejected := c.rejects(&a.rec) // capturing c would make every call allocate
	err = decider.Decide(a.context(), &rules.Marked[Record]{
		Retention: a.call.lifetime(), Pending: m.portable(pending),
		Run: func(ctx context.Context) (Record, error) {
			if rejected != nil {
				return Record{}, rejected
			}
			value, fnErr := fn(ctx, a)
			result := storeResult(value, a.call.lossy)
			if fnErr == nil && result.err != nil {
				return Record{}, fmt.Errorf("store the result of %q: %w", a.rec.Key.String(), result.err)
			}
			if fnErr != nil {
				if o := a.Outcome(fnErr); o != OutcomePermanent {
					outcome = o
					return Record{}, fnErr
				}
			}
			res.Value, end = result.back, a.endOf(&a.rec, result.enc, fnErr, OutcomePermanent)
			return m.portable(end.rec), nil
		},
		Adopt: func(marker Record) error {
			if mismatch = m.compare(&marker); mismatch != nil {
				return mismatch
			}
			end = attemptEnd{kind: EventReplayed, rec: a.rec}
			now := a.guard.now()
			end.rec.finish(marker.State, now, max(marker.ExpiresAt.Sub(now), 0)) // a replay starts no new retention
			end.rec.Value, end.rec.ValueOmitted = marker.Value, marker.ValueOmitted
			end.rec.Error, end.rec.ErrorNames = marker.Error, marker.ErrorNames
			return nil
		},
	})
	returned = true
	switch {
	case err != nil && mismatch != nil && m.input.incomparable != nil:
		rec, err := a.fail(m.input.incomparable, OutcomeNothing)
		return Result[T]{Record: rec}, err
	case err != nil && mismatch != nil:
		return Result[T]{Record: mismatch.Record}, a.rejectMarked(mismatch)
	case err != nil:
		if errors.Is(err, rules.ErrPartial) {
			outcome = OutcomeUnknown
		}
		rec, err := a.fail(err, outcome)
		return Result[T]{Record: rec}, err
	}
	stored := a.cacheMarked(&end)
	if end.kind == EventReplayed {
		return replayMarked[T](a, stored)
	}
	res.Record = stored
	return res, a.report(&end, &stored, nil)
}

// replayMarked answers a call with the outcome that it has adopted from a marker.
func replayMarked[T any](a *Attempt, rec Record) (Result[T], error) {
	var failure error
	if rec.State == Failed {
		failure = a.guard.failed(rec, nil)
	}
	res, err := answered[T](rec, failure)
	e := a.call.event(EventReplayed, &rec, err)
	e.Ran = a.ran
	a.endTrace(e)
	a.guard.emit(e)
	return res, err
}

// cacheMarked stores an outcome that a marker holds. The call succeeds even if that fails: a duplicate then reads the marker.
func (a *Attempt) cacheMarked(end *attemptEnd) Record {
	claim, lost := a.stop()
	end.rec.Version, end.lost = claim.Version, lost
	stored, err := a.settle(&end.rec, false)
	if err != nil && !errors.Is(err, ErrLeaseLost) {
		a.guard.emit(a.call.event(EventStoreError, &stored, err))
	}
	return stored
}

// rejectMarked releases the key, so that the input which the marker was written for can still be replayed.
func (a *Attempt) rejectMarked(mismatch *MismatchError) error {
	claim, _ := a.stop()
	if _, err := a.settle(&claim, true); err != nil && !errors.Is(err, ErrLeaseLost) {
		a.guard.emit(a.call.event(EventStoreError, &claim, err))
	}
	e := a.call.event(EventMismatch, &claim, mismatch)
	e.Parts, e.Fingerprint = mismatch.Parts, a.call.fp
	a.endTrace(e)
	a.guard.emit(e)
	return mismatch
}
