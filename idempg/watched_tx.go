package idempg

import (
	"context"
	"slices"

	"github.com/jackc/pgx/v5"
)

// watchedTx remembers the latest request whose results the function may leave unread, because those
// would block the check of the transaction. A request on a busy connection fails, and does not count.
type watchedTx struct {
	pgx.Tx
	discard *func() // drops those results; savepoints share it with their transaction
}

func (w watchedTx) busy() bool { return w.Conn().PgConn().IsBusy() }

// Begin implements pgx.Tx.
func (w watchedTx) Begin(ctx context.Context) (pgx.Tx, error) {
	savepoint, err := w.Tx.Begin(ctx)
	if err != nil {
		return nil, err
	}
	return watchedTx{savepoint, w.discard}, nil
}

// Query implements pgx.Tx.
func (w watchedTx) Query(ctx context.Context, sql string, arguments ...any) (pgx.Rows, error) {
	wasBusy := w.busy()
	rows, err := w.Tx.Query(ctx, sql, arguments...)
	if !wasBusy && err == nil {
		*w.discard = rows.Close
	}
	return rows, err
}

// QueryRow implements pgx.Tx.
func (w watchedTx) QueryRow(ctx context.Context, sql string, arguments ...any) pgx.Row {
	wasBusy := w.busy()
	row := w.Tx.QueryRow(ctx, sql, arguments...)
	if !wasBusy {
		*w.discard = func() { _ = row.Scan() } // it closes the row even if it fails
	}
	return row
}

// SendBatch implements pgx.Tx. It sends a copy of the batch, from which the callbacks can be
// removed: closing the results would run them after their function has returned.
func (w watchedTx) SendBatch(ctx context.Context, batch *pgx.Batch) pgx.BatchResults {
	wasBusy, sent := w.busy(), *batch
	sent.QueuedQueries = slices.Clone(batch.QueuedQueries)
	results := w.Tx.SendBatch(ctx, &sent)
	if !wasBusy {
		*w.discard = func() {
			for i, query := range sent.QueuedQueries {
				sent.QueuedQueries[i] = new(*query)
				sent.QueuedQueries[i].Fn = nil
			}
			_ = results.Close() // a failed statement shows in the transaction's status
		}
	}
	return results
}
