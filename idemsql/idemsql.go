// Package idemsql makes an effect in a database/sql database happen exactly once per key. It supports SQLite, MySQL,
// MariaDB and PostgreSQL, and imports no driver.
//
//	res, err := idemsql.DoTx(ctx, g, db, key, order, func(ctx context.Context, tx *sql.Tx) (Receipt, error) {
//		return insertOrder(ctx, tx, order)
//	})
//
// It is not a store: the guard keeps its records where they are. [DoTx] also commits a marker, a row with the key and the
// result, in the function's transaction. The marker decides whether the work was done: after a crash, after a commit
// whose answer was lost, on another host, and after the guard's file was lost. Call [CreateTable] first.
//
// The janitor of a guard from idem.Open or idem.Start removes markers whose retention has passed on the database's clock
// and whose key has no record in that guard. Only [Forget] removes one earlier. Purging, forgetting, forcing or rerunning a
// key through the guard affects only its record: the next DoTx replays the marker, or reports a mismatch.
//
// See docs/sql.md for database settings, and examples/sql for an order service, a message consumer and GORM.
package idemsql

import (
	"context"
	"database/sql"
	"errors"
	"fmt"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/core/retry"
	"github.com/idembolt/idem/internal/core/rules"
)

// DoTx is idem.Do for work in db: what fn writes through tx commits together with the key's marker, once or not at all.
// A duplicate gets the first result with Replayed set. If the guard has that result, DoTx does not use db.
// The retention is that of the call that did the work: a replay extends neither the marker nor the record.
//
// To call it from a handler behind package idemhttp, follow the recipe in docs/sql.md.
//
// A key names one effect, so use a separate scope for each database that a guard serves.
//
// fn must use only tx, return every error of a statement, and neither commit nor roll back. After a deadlock, a
// serialization failure or a busy error the transaction is repeated, up to 10 times in all, so fn must have no other effects.
// Packages table, fsm and token cannot join the transaction, and reject a write with fn's context.
//
// If fn fails, its writes are rolled back. An error marked with idem.Permanent is stored in the
// marker and replayed. One marked with idem.Unknown reports an effect outside the transaction, and
// leaves the key interrupted in this guard's store. It leaves no marker, so a guard on another
// store runs fn again. An inner call's error counts as idem.Classify decides, and
// idem.WithClassifier can judge unmarked errors otherwise. Any other error, a panic, an ended
// context and a result that cannot be stored free the key. No crash needs an operator.
//
// If a statement commits, as DDL does in MySQL, and fn then fails or the process dies, part of the
// work remains. The key is interrupted on every host, and fn does not run again under any policy
// until the marker and the record expire, or the key is resolved for a retry and [Forget] removes
// the marker.
//
// If the commit fails, DoTx reads the marker and replays the result if it is there. If db cannot be reached, the error
// states that the outcome is unknown. Calling again with the same key is always safe, and reveals the outcome.
//
// A duplicate waits for a running attempt of the same store for as long as the lease of the guard's policy, unless opts
// include idem.WithWait. It waits for one of another store on the database's lock. The policy's Durability has no effect.
func DoTx[T any](ctx context.Context, g *idem.Guard, db *sql.DB, key idem.Key, input any,
	fn func(context.Context, *sql.Tx) (T, error), opts ...idem.CallOption,
) (idem.Result[T], error) {
	if db == nil || fn == nil {
		return idem.Result[T]{}, fmt.Errorf("%w: the database or the function is nil", idem.ErrInvalidInput)
	}
	t := &transaction{table: tableOf(db), key: key}
	// The guard stores the result in the background. Without waiting, an immediate duplicate would find the key in progress.
	all := []idem.CallOption{idem.WithWait(g.Policy().Lease)}
	for _, o := range opts {
		if i, ok := o.(isolation); ok {
			t.options.Isolation = i.level
		} else {
			all = append(all, o)
		}
	}
	g.Sweep(t.name, t.sweeper(g.Store()))
	return idem.Internal.DoMarked(ctx, g, key, input, t, func(ctx context.Context, _ *idem.Attempt) (T, error) {
		var mark rules.OpenTx
		defer mark.Leave()
		value, err := fn(mark.Enter(ctx), t.tx.Tx)
		switch { // these must not reach the caller's classifier, which may take every error for permanent or unknown
		case transient(err):
			err = idem.Retryable(fmt.Errorf("the function of %q %s: %w", key.String(), contention(err), err))
		case err != nil && ctx.Err() != nil && idem.Classify(retry.DisregardBroken(err)) == idem.OutcomeNothing:
			err = idem.Retryable(fmt.Errorf("%w: %w", ctx.Err(), err))
		}
		return value, err
	}, all...)
}

// WithIsolation sets the isolation level of the transaction. The default is the database's. Only DoTx accepts this option.
func WithIsolation(level sql.IsolationLevel) idem.CallOption {
	// The invalid kind makes a guard reject the option, which it would otherwise ignore.
	return isolation{idem.WithKind("idemsql.WithIsolation: pass it to idemsql.DoTx"), level}
}

type isolation struct {
	idem.CallOption
	level sql.IsolationLevel
}

// Forget removes the key's marker and its record in g, so that the next DoTx does the work again. It does not undo the
// work. Guards on other stores replay their own records until those expire or are forgotten too.
//
// An unknown key is not an error. The error matches idem.ErrInProgress if an attempt keeps running, and
// idem.ErrInterrupted if the key needs an operator; nothing is removed then.
func Forget(ctx context.Context, g *idem.Guard, db *sql.DB, key idem.Key) error {
	if err := key.Validate(); err != nil {
		return err
	}
	t := &transaction{table: tableOf(db), key: key}
	again := func(err error) bool { return transient(err) || errors.Is(err, idem.ErrInProgress) }
	if err := withRetries(ctx, again, func() error { return t.forget(ctx, g) }); err != nil {
		return fmt.Errorf("remove the marker of %q: %w", key.String(), withContextError(ctx, err))
	}
	return nil
}
