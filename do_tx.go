package idem

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/idembolt/idem/internal/engine/txn"
)

// DoTx is Do for work that is done in the store's own file: fn changes buckets and
// records through its transaction, and what it wrote, the record of the key and
// the value commit together. After a crash there is all of it or nothing, so the
// key of a DoTx is never interrupted by one.
//
// The guard must work on a *BoltStore; for others the error is ErrNoTransactions.
// See Tx for what a transaction is. fn may run more than once before it commits,
// and must do nothing that cannot be repeated, except through its transaction;
// what it does elsewhere happens although the transaction may not.
//
// Until the commit the key is held in memory: other calls find it in progress.
// While fn runs nobody else has to wait for it.
//
// If fn returns an error nothing it wrote is kept. One marked with Permanent is
// recorded and replayed, one marked with Unknown leaves the key interrupted: fn
// must have done something outside of its transaction. Any other error frees the
// key unless WithClassifier says otherwise; that of an ended context always does. A value
// that cannot be encoded is such an error. If fn panics the key is free, and the
// panic goes on.
//
// Errors are those of Do, but never *NotRecordedError: if the commit fails, the
// work was not done either. After ErrPoisoned it is open whether it was; the next
// process to open the file sees which, all of it or nothing.
func DoTx[T any](ctx context.Context, g *Guard, key Key, input any,
	fn func(context.Context, *Tx) (T, error), opts ...CallOption,
) (Result[T], error) {
	store, err := g.BoltStore()
	if err != nil {
		return Result[T]{}, err
	}
	if err := checkFunction[T](g, fn == nil); err != nil {
		return Result[T]{}, err
	}
	c, err := g.newCall(ctx, key, input, opts)
	if err != nil {
		return Result[T]{}, err
	}
	c.holds = &store.holds
	for {
		rec, a, err := g.begin(ctx, &c)
		if a == nil {
			return answered[T](rec, err)
		}
		if res, err := runTx(ctx, store, a, fn); !errors.Is(err, txn.ErrRaced) {
			return res, err
		}
	}
}

// overtaken reports whether the key's record changed between the read and the hold. The commit would notice too, but only
// after the function has run in vain.
func (s *BoltStore) overtaken(ctx context.Context, a *Attempt) bool {
	rec, err := s.stored(ctx, a.rec.Key)
	return (err == nil || errors.Is(err, ErrNotFound)) && rec.Version != a.base
}

// endHold frees the key that the attempt of a DoTx holds.
func (s *BoltStore) endHold(a *Attempt) {
	s.holds.release(a.rec.Key)
	s.watch.Notify(a.rec.Key)
	a.guard.running.Done()
}

// runTx runs fn in transactions until one commits, or fn fails.
func runTx[T any](ctx context.Context, s *BoltStore, a *Attempt, fn func(context.Context, *Tx) (T, error)) (res Result[T], err error) {
	defer s.endHold(a)
	if s.overtaken(ctx, a) { // tracers report it as they do a race that is lost at the commit
		a.trace(ctx)
		a.endTrace(a.call.event(EventReleased, &a.rec, txn.ErrRaced))
		return res, txn.ErrRaced
	}
	fnCtx := a.startInTx(ctx)
	ended := false
	defer func() {
		a.stopInTx()
		if !ended { // it panicked, or ended its goroutine
			e := a.call.event(EventReleased, &a.rec, errors.New("the function did not return"))
			a.endTrace(e)
			a.guard.emit(e)
		}
	}()
	var end attemptEnd
	version, err := s.transact(ctx, func(tx *Tx) error {
		tx.attempt = a
		var fnErr error
		if fnErr = a.untakenStep(); fnErr == nil { // a transaction cannot go on after steps
			res.Value, fnErr = fn(fnCtx, tx)
		}
		if err := tx.tx.End(); err == txn.ErrOpenRange { //nolint:errorlint // identity is meant
			return err
		}
		result := storeResult(res.Value)
		if fnErr == nil && result.err != nil {
			fnErr = fmt.Errorf("store the result: %w", result.err)
		}
		var outcome Outcome
		if fnErr != nil {
			outcome = a.call.outcomeOf(fnErr)
		}
		a.ran = time.Since(a.sent)
		if end = a.endOf(a.rec, result.enc, fnErr, outcome); end.kind != EventReleased && end.kind != EventInterrupted {
			res.Value = result.back
		}
		return tx.finish(&end)
	})
	ended = true
	if res.Record = end.rec; err == nil {
		res.Record.Version = version
	}
	if err != nil && end.err == nil {
		res = Result[T]{} // it was not done
	}
	err = a.reportTx(ctx, &res.Record, &end, err) // first: it changes the record
	return res, err
}

// finish makes the record of the end part of the transaction. Of a failed one it
// is all that remains.
func (tx *Tx) finish(end *attemptEnd) error {
	if end.kind == EventReleased && !end.rec.released() {
		return end.err
	}
	value := encodeRecord(&end.rec)
	end.rec.Size = len(value)
	tx.tx.Conclude([]byte(end.rec.Key.String()), value, end.rec.ExpiresAt, tx.attempt.base, end.err != nil)
	return nil
}

// reportTx emits the event of the attempt's end and picks the caller's error.
func (a *Attempt) reportTx(ctx context.Context, stored *Record, end *attemptEnd, err error) error {
	kind, result := end.kind, a.answer(end, *stored)
	switch {
	case errors.Is(err, txn.ErrRaced):
		a.endTrace(a.call.event(EventReleased, &a.rec, err))
		return err
	case end.kind == EventReleased && !end.rec.released():
		*stored, result = Record{}, err
	case end.kind == EventReleased && err != nil:
		*stored, result = Record{}, fmt.Errorf("%w (the failure was not kept: %w)", end.err, err)
	case ctx.Err() != nil && errors.Is(err, ctx.Err()): // in time: nothing was written
		*stored, kind, result = Record{}, EventReleased, fmt.Errorf("commit %q: %w", a.rec.Key.String(), err)
	case err != nil:
		*stored = Record{}
		err = a.guard.storeError(ctx, &a.call, "commit", err)
		a.endTrace(a.call.event(EventStoreError, &a.rec, err))
		return err
	}
	e := a.call.event(kind, stored, result)
	e.Attempt, e.Ran = a.rec.Attempt, a.ran
	a.endTrace(e)
	a.guard.emit(e)
	return result
}

// BoltStore returns the store the guard works on, or an error that matches
// ErrNoTransactions if it is none with transactions: Open makes one that is.
func (g *Guard) BoltStore() (*BoltStore, error) {
	if s, ok := g.store.(*BoltStore); ok {
		return s, nil
	}
	return nil, fmt.Errorf("%w: %T", ErrNoTransactions, g.store)
}
