package stall

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

// recordingLimit replaces the caller's deadline for the write of a result, as in idem.
const recordingLimit = 30 * time.Second

// plain is a store that uses handwritten statements instead of idem.
type plain struct{ pool *pgxpool.Pool }

func (p plain) do(ctx context.Context, key string, work func() []byte) error {
	claim, err := p.pool.Exec(ctx, "INSERT INTO results (key) VALUES ($1) ON CONFLICT DO NOTHING", key)
	if err != nil || claim.RowsAffected() == 0 {
		return err
	}
	result := work()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), recordingLimit)
	defer cancel()
	_, err = p.pool.Exec(ctx, "UPDATE results SET result = $2 WHERE key = $1", key, result)
	return err
}

func (p plain) states(ctx context.Context) (map[string]state, error) {
	rows, err := p.pool.Query(ctx, "SELECT key, result IS NOT NULL FROM results")
	if err != nil {
		return nil, err
	}
	records, err := pgx.CollectRows(rows, pgx.RowToStructByPos[row])
	if err != nil {
		return nil, err
	}
	states := map[string]state{}
	for _, r := range records {
		states[r.Key] = claimed
		if r.HasResult {
			states[r.Key] = completed
		}
	}
	return states, nil
}

type row struct {
	Key       string
	HasResult bool
}
