package idem

import (
	"context"
	"errors"
)

// begin is the first step of every valid call. It looks at the key's record, and claims the key if
// that is free. It returns an attempt, which the caller must close. Otherwise the call's answer is
// rec and the error, which is nil for a stored result.
//
// rec is a parameter because every function that returns a Record adds copies of it to the stack,
// which each waiting duplicate holds.
func (g *Guard) begin(ctx context.Context, c *call, rec *Record) (a *Attempt, err error) {
	*rec = Record{}
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	*rec, err = g.look(ctx, c)
	return g.beginFrom(ctx, c, rec, err)
}

// beginFrom continues begin with the result of a look. After a lost race, it judges the record of
// the faster caller.
func (g *Guard) beginFrom(ctx context.Context, c *call, rec *Record, err error) (*Attempt, error) {
	for err == nil {
		if free, answer := g.isFree(ctx, c, rec); !free {
			return nil, answer
		}
		a, winner, claimErr := g.claim(ctx, c, rec)
		if a != nil {
			*rec = Record{}
			return a, nil
		}
		*rec, err = g.lookAgain(ctx, c, winner, claimErr)
	}
	*rec = Record{}
	return nil, g.claimError(ctx, c, err)
}

// isFree is decide, followed by the check of the call's types.
func (g *Guard) isFree(ctx context.Context, c *call, rec *Record) (bool, error) {
	if free, err := g.decide(ctx, c, rec); !free {
		return false, err
	}
	if err := c.rejects(rec); err != nil && !c.marked { // a marker may still answer
		*rec = Record{}
		return false, err
	}
	return true, nil
}

// answer turns the answer of begin into the result of a call, and counts a replay.
func answer[T any](ctx context.Context, g *Guard, c *call, rec Record, err error) (Result[T], error) {
	res, err := answered[T](rec, err)
	if res.Replayed && (rec.State == Failed || !c.rules.SilentReplay) {
		g.emitAnswer(ctx, &rec, c.event(EventReplayed, &rec, err))
	}
	return res, err
}

// answered is the result of a call that has not run the function.
func answered[T any](rec Record, err error) (Result[T], error) {
	if rec.State == Failed && errors.Is(err, ErrFailed) {
		res, _ := replayed[T](rec) // the failure is the answer, also where its value is missing
		return res, err
	}
	if err != nil {
		return Result[T]{Record: rec}, err
	}
	return replayed[T](rec)
}
