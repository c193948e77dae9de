package idemsql

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/core/retry"
)

const (
	sweepBatch = 256
	// sweepLimit bounds one batch, so that a stalled database does not stall the guard's janitor.
	sweepLimit = 30 * time.Second
)

// position is a place in the index of expiry times.
type position struct {
	expires int64
	key     []byte
}

// sweeper returns the janitor's job for this table. Like the janitor, it pauses for as long as each batch took.
func (t table) sweeper(store idem.Store) func(context.Context) error {
	return func(ctx context.Context) error {
		for after := (position{key: []byte{0}}); ; {
			began := time.Now()
			var batch []position
			err := withRetries(ctx, transient, func() (err error) {
				batch, err = t.sweep(ctx, store, after)
				return err
			})
			switch {
			case err != nil && strings.Contains(err.Error(), "sql: database is closed"): // database/sql does not export it
				return nil
			case err != nil:
				return fmt.Errorf("remove expired markers: %w", err)
			case len(batch) < sweepBatch || !retry.Sleep(ctx, time.Since(began)):
				return nil
			}
			after = batch[len(batch)-1]
		}
	}
}

// sweep returns the next batch of expired markers, after deleting those whose key has no record in the store.
func (t table) sweep(ctx context.Context, store idem.Store, after position) ([]position, error) {
	ctx, cancel := context.WithTimeout(ctx, sweepLimit)
	defer cancel()
	d, err := t.open(ctx)
	if err != nil {
		return nil, err
	}
	batch, err := t.expired(ctx, d, after)
	if err != nil {
		return nil, err
	}
	var keys []any
	for _, p := range batch {
		key, err := idem.ParseKey(string(p.key))
		if err == nil {
			_, err = store.Get(ctx, key)
		}
		switch {
		case errors.Is(err, idem.ErrNotFound):
			keys = append(keys, p.key)
		case err != nil && !errors.Is(err, idem.ErrInvalidKey) && !errors.Is(err, idem.ErrCorrupt) && !errors.Is(err, idem.ErrFormat):
			return nil, err
		}
	}
	if len(keys) > 0 { // a call may have renewed a marker since it was read
		query := "DELETE FROM idem_markers WHERE expires_at <= {now} AND idem_key IN (?" + strings.Repeat(", ?", len(keys)-1) + ")"
		_, err = t.db.ExecContext(ctx, d.bind(query), keys...)
	}
	return batch, err
}

func (t table) expired(ctx context.Context, d *dialect, after position) (batch []position, err error) {
	rows, err := t.db.QueryContext(ctx, d.bind(`SELECT expires_at, {idem_key} FROM idem_markers
		WHERE expires_at <= {now} AND expires_at >= ? AND (expires_at > ? OR idem_key > ?)
		ORDER BY expires_at, idem_key LIMIT `+strconv.Itoa(sweepBatch)), after.expires, after.expires, after.key)
	if err != nil {
		return nil, err
	}
	defer func() { _ = rows.Close() }() // rows.Err reports its error
	for rows.Next() {
		var p position
		if err := rows.Scan(&p.expires, d.binary(&p.key)); err != nil {
			return nil, err
		}
		batch = append(batch, p)
	}
	return batch, rows.Err()
}
