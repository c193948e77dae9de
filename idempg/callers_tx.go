package idempg

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/idembolt/idem"
)

// PostgreSQL reports whether a transaction is open, but not which one. The value of this setting
// reveals the outcome of the one that began with traced.
const (
	traceSetting = "idempg.transaction"

	traceOpen   = "open"
	traceKept   = "kept"
	traceUndone = "undone"
)

// traced begins a transaction for callersTx. The statements form one request, which a pooler sends
// to one server connection. None is a query, after which SET TRANSACTION would be rejected.
//
// The first transaction overwrites what an earlier one has left in the session. Unique values would
// do that too, but each would take an entry in pg_stat_statements.
var traced = pgx.TxOptions{BeginQuery: fmt.Sprintf(
	"BEGIN; SET %[1]s = '%[2]s'; COMMIT; BEGIN; SET %[1]s = '%[3]s'; SET LOCAL %[1]s = '%[4]s'",
	traceSetting, traceUndone, traceKept, traceOpen,
)}

// The values of PgConn.TxStatus outside a transaction and in a failed one.
const (
	statusIdle    = 'I'
	statusAborted = 'E'
)

var (
	errEnded = errors.New("the function ended its transaction with a statement, so its work may be partly or wholly committed: " +
		"remove its COMMIT or ROLLBACK, check the data, and resolve the key")
	errAborted = fmt.Errorf("the transaction is aborted, because the function ignored the error of a statement: %w", pgx.ErrTxCommitRollback)
)

// callersTx is the transaction as the function of DoTx or Inbox.Handle sees it.
type callersTx struct {
	pgx.Tx
	ended    bool // a statement has committed or rolled back
	panicked any  // the value of a panic that followed
}

// Commit implements pgx.Tx.
func (*callersTx) Commit(context.Context) error {
	return errors.New("the function must not commit: that happens when it has returned")
}

// Rollback implements pgx.Tx.
func (*callersTx) Rollback(context.Context) error {
	return errors.New("the function must not roll back: return an error instead")
}

// Exec implements pgx.Tx. It notices an end before a new BEGIN can hide it: a pooler may continue
// on another server connection, which lacks the trace.
func (c *callersTx) Exec(ctx context.Context, sql string, arguments ...any) (pgconn.CommandTag, error) {
	c.noticeIdle()
	return c.Tx.Exec(ctx, sql, arguments...)
}

func (c *callersTx) noticeIdle() {
	c.ended = c.ended || c.Conn().PgConn().TxStatus() == statusIdle
}

// run calls fn in tx, which began with traced, and returns nil only if tx can be committed. If fn
// has ended tx, the error is marked with idem.Unknown, and a panic is held back for resumePanic.
func (c *callersTx) run(tx pgx.Tx, limit time.Duration, fn func(pgx.Tx) error) (err error) {
	c.Tx = tx
	defer func() {
		unusable := c.inspect(limit)
		switch {
		case c.ended:
			if c.panicked = recover(); c.panicked != nil {
				err = fmt.Errorf("panic: %v", c.panicked)
			}
			err = endedWith(err)
		case err == nil:
			err = unusable
		}
	}()
	return fn(c)
}

// endedWith returns the error of a function that has ended its transaction, and then returned err.
func endedWith(err error) error {
	if err == nil {
		return idem.Unknown(errEnded)
	}
	return idem.Unknown(fmt.Errorf("%w; it then failed: %w", errEnded, err))
}

// resumePanic continues a panic that run has held back. Call it once the key is interrupted.
func (c *callersTx) resumePanic() {
	if c.panicked != nil {
		panic(c.panicked)
	}
}

// inspect sets ended, and returns any other reason why the transaction cannot be committed. An
// empty setting proves no end, because RESET ALL clears it.
func (c *callersTx) inspect(limit time.Duration) error {
	if c.noticeIdle(); c.ended {
		return nil
	}
	if c.Conn().PgConn().TxStatus() != statusAborted {
		trace, err := c.readTrace(limit, "")
		c.ended = trace == traceKept || trace == traceUndone
		return err
	}
	// A failed transaction answers nothing until it is rolled back, so only a commit leaves a trace.
	// The chained transaction is left to the caller's rollback.
	trace, err := c.readTrace(limit, "ROLLBACK AND CHAIN; ")
	c.ended = trace == traceKept
	return errors.Join(errAborted, err)
}

// readTrace returns the value of the setting after the given statements.
func (c *callersTx) readTrace(limit time.Duration, before string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	results, err := c.Conn().PgConn().Exec(ctx, before+"SHOW "+traceSetting).ReadAll()
	if err != nil {
		return "", fmt.Errorf("check the transaction: %w", withLostConnection(ctx, c.Conn(), err))
	}
	for _, result := range results {
		if len(result.Rows) == 1 && len(result.Rows[0]) == 1 {
			return string(result.Rows[0][0]), nil
		}
	}
	return "", errors.New("check the transaction: the server or a proxy has answered SHOW without a value")
}

// withLostConnection explains an error of a statement that follows the function.
func withLostConnection(ctx context.Context, conn *pgx.Conn, err error) error {
	if ctx.Err() != nil || !conn.IsClosed() { // pgx also closes it after a timeout
		return err
	}
	return fmt.Errorf("the transaction has lost its connection, see idle_in_transaction_session_timeout if the function is slow: %w", err)
}
