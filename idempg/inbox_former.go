package idempg

import (
	"cmp"
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/inbox"
	"github.com/idembolt/idem/internal/convention/naming"
)

// markedFormerly reports whether a broker message is marked under its position alone, without the
// suffix. It returns inbox.ErrBusy while that mark is uncommitted.
func (in *Inbox) markedFormerly(ctx context.Context, tx pgx.Tx, messageID string) (bool, error) {
	message, ok := naming.HandledMessage(naming.WithMessage(ctx, messageID), messageID)
	if !ok {
		return false, nil
	}
	key := idem.Key{Scope: in.scope, ID: message.Former(messageID)}
	var batch pgx.Batch // two statements, so that the read's snapshot follows the lock
	for _, sql := range []string{
		`SELECT ` + lockOf("pg_try_advisory_xact_lock", "$1::bytea"),
		`SELECT (SELECT data FROM idem.records WHERE key = $1::bytea AND expires_at > clock_timestamp())`,
	} {
		batch.Queue(inSchema(in.store.config.Schema, sql), []byte(key.String()))
	}
	var free bool
	var data bytea
	results := tx.SendBatch(ctx, &batch)
	switch err := cmp.Or(results.QueryRow().Scan(&free), results.QueryRow().Scan(&data), results.Close()); {
	case err != nil:
		return false, fmt.Errorf("mark message %q: %w", messageID, in.store.explain(err, true))
	case !free:
		return false, fmt.Errorf("%w: %q", inbox.ErrBusy, messageID)
	case data == nil:
		return false, nil
	}
	rec, err := idem.UnmarshalRecord(key, data)
	if err != nil || !message.Owns(rec.CreatedAt) {
		return false, err
	}
	again, err := in.judge(rec)
	return !again, err
}
