package idemsql

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
)

// freshTries is how many connections beginPinned tries in addition to the idle ones.
const freshTries = 2

// pinnedTx is a transaction that keeps its connection out of the pool until it has certainly ended.
// database/sql assumes that a failed COMMIT ends it. SQLite leaves it open after a busy error or
// the violation of a deferred constraint, and not every driver rolls back then.
type pinnedTx struct {
	*sql.Tx
	conn *sql.Conn
	ctx  context.Context // database/sql rolls back when it ends
}

// beginPinned starts a transaction. Like DB.BeginTx, it passes over connections that have broken in
// the pool, each of which database/sql then discards.
func beginPinned(ctx context.Context, db *sql.DB, options *sql.TxOptions) (*pinnedTx, error) {
	for left := db.Stats().Idle + freshTries; ; left-- {
		conn, err := db.Conn(ctx)
		if err != nil {
			return nil, err
		}
		tx, err := conn.BeginTx(ctx, options)
		if err == nil {
			return &pinnedTx{tx, conn, ctx}, nil
		}
		_ = conn.Close() // it fails only if the connection was discarded
		if left == 0 || !errors.Is(err, driver.ErrBadConn) {
			return nil, err
		}
	}
}

// Commit commits, and releases the connection.
func (t *pinnedTx) Commit() error { return t.release(t.Tx.Commit()) }

// Rollback rolls back, and releases the connection. It has no effect after Commit.
func (t *pinnedTx) Rollback() error { return t.release(t.Tx.Rollback()) }

// release returns the connection to the pool, after a commit or rollback whose result it passes on.
// Discarding the connection after a failure would erase an in-memory database.
func (t *pinnedTx) release(result error) error {
	if result != nil && !t.cancelled(result) {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(t.ctx), askLimit)
		defer cancel()
		_, _ = t.conn.ExecContext(ctx, "ROLLBACK") // it fails if no transaction or no connection is left
	}
	_ = t.conn.Close() // it fails only if the connection was already released or discarded
	return result
}

// cancelled reports whether err means that database/sql is rolling back in the background. It may
// close the connection at any moment then, which is not safe during the start of a statement.
func (t *pinnedTx) cancelled(err error) bool {
	ended := t.ctx.Err()
	return ended != nil && (errors.Is(err, ended) || errors.Is(err, sql.ErrTxDone))
}
