package idempg

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/outbox"
)

// DropWaiting removes a waiting event for good, so that its aggregate continues without it. Pass
// the ID and the Number that List has returned. It returns [outbox.ErrNotWaiting] if that event has
// since been published, parked or dropped.
//
// Relays may run meanwhile. While one publishes events of the aggregate, DropWaiting waits for up
// to half of Config.Timeout, and then returns [idem.ErrBusy] with nothing dropped.
func (o *Outbox) DropWaiting(ctx context.Context, id string, number uint64) error {
	err := pgx.ErrNoRows
	if number <= math.MaxInt64 && utf8.ValidString(id) && !strings.Contains(id, "\x00") {
		err = o.store.do(ctx, func(ctx context.Context, conn *pgxpool.Conn) error {
			// The deletion must see what a relay has written before it released the aggregate.
			return pgx.BeginTxFunc(ctx, conn, pgx.TxOptions{IsoLevel: pgx.ReadCommitted}, func(tx pgx.Tx) error {
				return o.deleteWaiting(ctx, tx, id, int64(number))
			})
		})
	}
	switch {
	case err == nil:
		return nil
	case errors.Is(err, pgx.ErrNoRows):
		err = outbox.ErrNotWaiting
	case codeOf(err) == codeLockTimeout:
		err = fmt.Errorf("%w: a relay is publishing this event's aggregate: try again when that attempt has ended", idem.ErrBusy)
	}
	return fmt.Errorf("drop %q: %w", id, err)
}

func (o *Outbox) deleteWaiting(ctx context.Context, tx pgx.Tx, id string, number int64) error {
	limit := strconv.FormatInt(min(o.store.config.Timeout.Milliseconds()/2+1, math.MaxInt32), 10)
	if _, err := tx.Exec(ctx, "SELECT set_config('lock_timeout', $1::text, true)", limit); err != nil {
		return err
	}
	locked, err := tx.Exec(ctx, o.sql.lockWaiting, id, number)
	if err != nil {
		return err
	}
	if locked.RowsAffected() == 0 {
		return pgx.ErrNoRows
	}
	deleted, err := tx.Exec(ctx, o.sql.dropWaiting, id, number, o.channel)
	if err == nil && deleted.RowsAffected() == 0 {
		return pgx.ErrNoRows
	}
	return err
}
