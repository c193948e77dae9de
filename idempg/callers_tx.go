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
	errUntraced = errors.New("the function has hidden whether its transaction is still open, so its work may be partly or wholly committed: " +
		"remove its RESET ALL, close its rows and batches, check the data, and resolve the key")
	errUnread  = errors.New("the function has left the results of a query or a batch unread: scan or close them before it returns")
	errAborted = fmt.Errorf("the transaction is aborted, because the function ignored the error of a statement: %w", pgx.ErrTxCommitRollback)
)

// callersTx is the transaction as the function of DoTx or Inbox.Handle sees it.
type callersTx struct {
	watchedTx
	ended    error // why the transaction has or may have ended: errEnded, errUntraced or nil
	panicked any   // the value of a panic that followed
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
// on another server connection, which lacks the trace, and a later request may lose the connection.
func (c *callersTx) Exec(ctx context.Context, sql string, arguments ...any) (pgconn.CommandTag, error) {
	c.noticeIdle()
	tag, err := c.Tx.Exec(ctx, sql, arguments...)
	if tag.String() == "COMMIT" {
		c.ended = errEnded
	}
	return tag, err
}

func (c *callersTx) noticeIdle() {
	if c.Conn().PgConn().TxStatus() == statusIdle {
		c.ended = errEnded
	}
}

// run calls fn in tx, which began with traced, and returns nil only if tx can be committed. If fn
// may have ended tx, the error is marked with idem.Unknown, and a panic is held back for resumePanic.
func (c *callersTx) run(tx pgx.Tx, limit time.Duration, fn func(pgx.Tx) error) (err error) {
	c.watchedTx = watchedTx{tx, new(func())}
	defer func() {
		unusable := c.inspect(limit)
		switch {
		case c.ended != nil:
			if c.panicked = recover(); c.panicked != nil {
				err = fmt.Errorf("panic: %v", c.panicked)
			}
			err = endedWith(c.ended, err)
		case err == nil:
			err = unusable
		}
	}()
	return fn(c)
}

// endedWith returns the error of a function that has ended its transaction, and then returned err.
func endedWith(ended, err error) error {
	if err == nil {
		return idem.Unknown(ended)
	}
	return idem.Unknown(fmt.Errorf("%w; it then failed: %w", ended, err))
}

// resumePanic continues a panic that run has held back. Call it once the key is interrupted.
func (c *callersTx) resumePanic() {
	if c.panicked != nil {
		panic(c.panicked)
	}
}

// inspect sets ended unless the trace shows that nothing was committed, and returns any other
// reason why the transaction cannot be committed.
//
// A lost connection is the exception. It is treated like a crash, or every query that timed out
// would interrupt its key: pgx closes the connection when a statement's context ends.
func (c *callersTx) inspect(limit time.Duration) error {
	var unread error
	if discard := *c.discard; discard != nil && c.busy() {
		discard()
		unread = errUnread
	}
	if c.noticeIdle(); c.ended != nil {
		return nil
	}
	var aborted error
	before, intact := "", traceOpen
	if c.Conn().PgConn().TxStatus() == statusAborted {
		// A failed transaction answers nothing until it is rolled back, so only a commit leaves a trace.
		// The chained transaction is left to the caller's rollback.
		aborted, before, intact = errAborted, "ROLLBACK AND CHAIN; ", traceUndone
	}
	switch trace, err := c.readTrace(limit, before); {
	case trace == intact, err != nil && c.Conn().IsClosed():
		return errors.Join(unread, aborted, err)
	case trace == traceKept, trace == traceUndone:
		c.ended = errEnded
	default:
		c.ended = errUntraced
	}
	return nil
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
