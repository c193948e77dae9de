package idempg

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/core/retry"
)

// beginLimit bounds the wait for a migration's connection and transaction. It exceeds defaultTimeout because Migrate has no
// Config, and is often the call that wakes a suspended server.
const beginLimit = 30 * time.Second

// watchStatement returns the backend's process id. Its setting makes the server release the locks of a client that has gone silent.
const watchStatement = "SELECT pg_backend_pid(), set_config('idle_in_transaction_session_timeout', '30s', true)"

// abandonedStatement reports whether a backend has ended, or has been waiting for its client for 5 seconds.
const abandonedStatement = `SELECT NOT pg_is_in_recovery() AND NOT EXISTS (
	SELECT FROM pg_stat_activity
	WHERE pid = $1::integer AND (state LIKE 'idle%' AND state_change < clock_timestamp() - interval '5 seconds') IS NOT TRUE
)`

var errHalfOpen = fmt.Errorf("%w: the connection is half open, try again", idem.ErrUnavailable)

// inWatchedTx commits fn in a transaction whose statements may take any time, as long as the server is working on them.
func inWatchedTx(ctx context.Context, server *primary, fn func(context.Context, pgx.Tx) error) error {
	tx, backend, err := beginWatched(ctx, server)
	if err != nil {
		if ctx.Err() == nil && (codeOf(err) == "" || passes(err)) {
			err = fmt.Errorf("%w: %w", idem.ErrUnavailable, err)
		}
		return err
	}
	ctx, cancel := context.WithCancelCause(ctx)
	config := tx.Conn().Config()
	var watching sync.WaitGroup
	defer watching.Wait()
	defer cancel(nil)
	watching.Go(func() {
		for retry.Sleep(ctx, defaultTimeout) {
			if abandoned(ctx, config, backend) {
				cancel(errHalfOpen)
			}
		}
	})
	defer func() { _ = tx.Rollback(ctx) }() // if it fails, the connection is closed, which also rolls back
	if err = fn(ctx, tx); err == nil {
		err = tx.Commit(ctx)
	}
	if err != nil && errors.Is(context.Cause(ctx), errHalfOpen) {
		return errHalfOpen
	}
	return err
}

func beginWatched(ctx context.Context, server *primary) (tx pgx.Tx, backend int32, err error) {
	ctx, cancel := context.WithTimeout(ctx, beginLimit)
	defer cancel()
	// A stricter isolation would hide what the previous holder of the migration's lock has committed.
	if tx, err = server.begin(ctx, pgx.TxOptions{IsoLevel: pgx.ReadCommitted}); err != nil {
		return nil, 0, err
	}
	if err = tx.QueryRow(ctx, watchStatement).Scan(&backend, nil); err != nil {
		_ = tx.Rollback(ctx) // it releases the connection either way
		return nil, 0, err
	}
	return tx, backend, nil
}

// abandoned asks on a separate connection, because the pool may have only one. An error proves nothing: the server or a pooler
// may merely have no connection to spare, and TCP keepalives detect a host that is gone.
func abandoned(ctx context.Context, config *pgx.ConnConfig, backend int32) (gone bool) {
	ctx, cancel := context.WithTimeout(ctx, defaultTimeout)
	defer cancel()
	conn, err := pgx.ConnectConfig(ctx, config)
	if err != nil {
		return false
	}
	defer func() { _ = conn.Close(ctx) }() // it closes the socket either way
	return conn.QueryRow(ctx, abandonedStatement, pgx.QueryExecModeExec, backend).Scan(&gone) == nil && gone
}
